package mixed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// admissionLab is a cluster with one room. entry is not the room's owner, unless it is the only node.
type admissionLab struct {
	*spanlab.Cluster
	t            *testing.T
	room         string
	owner, entry *spanlab.Node
}

func newAdmissionLab(t *testing.T, c *spanlab.Cluster, config string) admissionLab {
	t.Helper()
	created := c.Nodes[0].MustPostRoom(t, config)
	i := max(0, slices.IndexFunc(c.Nodes, func(n *spanlab.Node) bool { return n.Address == created.Address }))
	return admissionLab{c, t, created.ID, c.Nodes[i], c.Nodes[(i+1)%len(c.Nodes)]}
}

// lightClient only signals.
type lightClient struct {
	*websocket.Conn
	closed chan error // gets the error that ends the websocket
}

// dial returns when the server has sent the event "connected".
func (l admissionLab) dial(address, text, clientID string) (lightClient, error) {
	return l.authenticate(address, &pb.PeerMessage_AuthRequest{Token: text, ClientId: clientID})
}

func (l admissionLab) authenticate(address string, request *pb.PeerMessage_AuthRequest) (lightClient, error) {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, "ws://"+address+"/socket/peer/websocket", &websocket.DialOptions{HTTPClient: l.entry.Client()})
	if err != nil {
		return lightClient{}, err
	}
	l.t.Cleanup(func() { _ = conn.CloseNow() })
	conn.SetReadLimit(-1)
	for _, m := range []*pb.PeerMessage{
		{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: request}},
		{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: `{"type":"connect","data":{"metadata":{}}}`}}},
	} {
		frame, _ := proto.Marshal(m)
		_ = conn.Write(ctx, websocket.MessageBinary, frame) // the read reports the close reason
		_, _, err = conn.Read(ctx)
		if err != nil {
			return lightClient{}, err
		}
	}
	client := lightClient{conn, make(chan error, 1)}
	go func() {
		var err error
		for err == nil {
			_, _, err = conn.Read(l.t.Context())
		}
		client.closed <- err
	}()
	return client, nil
}

func (l admissionLab) enters(n *spanlab.Node, text, clientID string) lightClient {
	l.t.Helper()
	client, err := l.dial(n.Address, text, clientID)
	if err != nil {
		l.t.Fatalf("at %s: %v", n.Name, err)
	}
	return client
}

func (l admissionLab) refuses(text, clientID, reason string) {
	l.t.Helper()
	for _, n := range l.Nodes {
		_, err := l.dial(n.Address, text, clientID)
		if err == nil || !strings.Contains(err.Error(), reason) {
			l.t.Fatalf("at %s: %v, want %s", n.Name, err, reason)
		}
	}
}

// refusesReconnect waits until each node has a reason for a client that names its last peer.
func (l admissionLab) refusesReconnect(text, peer, reason string) {
	l.t.Helper()
	for _, n := range l.Nodes {
		testkit.Within(l.t, spanlab.Limit, n.Name+" closes with "+reason, func() bool {
			_, err := l.authenticate(n.Address, &pb.PeerMessage_AuthRequest{Token: text, LastPeerId: peer})
			if err == nil {
				l.t.Fatalf("%s accepts the token", n.Name)
			}
			return strings.Contains(err.Error(), reason)
		})
	}
}

func (l admissionLab) closes(client lightClient, reason string) {
	l.t.Helper()
	testkit.Within(l.t, spanlab.Limit, "the websocket closes", func() bool { return len(client.closed) > 0 })
	err := <-client.closed
	if !strings.Contains(err.Error(), reason) {
		l.t.Errorf("%v, want %s", err, reason)
	}
}

// shows waits until the room's JSON has a text so many times.
func (l admissionLab) shows(text string, times int) {
	l.t.Helper()
	testkit.Within(l.t, spanlab.Limit, fmt.Sprint("the room has ", times, " of ", text), func() bool {
		_, body, _ := l.owner.Do(http.MethodGet, "/room/"+l.room, "")
		return strings.Count(body, text) == times
	})
}

// sign writes iat in whole seconds, as most JWT libraries do.
func (l admissionLab) sign(subject string, more claims) string {
	if more["iat"] == nil {
		more["iat"] = time.Now().Unix()
	}
	return signed(l.room, subject, more).Token
}

// firstPeer is the path of the room's oldest peer.
func (l admissionLab) firstPeer() string {
	var r struct{ Peers []struct{ ID string } }
	l.owner.Request(http.MethodGet, "/room/"+l.room, "", &r)
	return "/room/" + l.room + "/peer/" + r.Peers[0].ID
}

func (l admissionLab) invite() string { return l.linkWith("") }

// arrive has each guest make one attempt, 0.2 to 0.6 s after it has got its token.
func (l admissionLab) arrive(guests int, period time.Duration) []error {
	invitation := l.invite()
	errs := make([]error, guests)
	var all sync.WaitGroup
	for i := range guests {
		all.Go(func() {
			time.Sleep(period * time.Duration(i) / time.Duration(guests))
			n := l.Nodes[i%len(l.Nodes)]
			if n.Env["FJ_ROOM_ROUTING"] == "off" {
				n = l.owner
			}
			_, body, err := n.Do(http.MethodPost, "/call/join", invitation)
			var joined struct{ Data spanlab.Account }
			if json.Unmarshal([]byte(body), &joined) != nil || joined.Data.Token == "" {
				errs[i] = errors.Join(err, errors.New(body))
				return
			}
			time.Sleep(time.Duration(200+i*173%400) * time.Millisecond)
			address, _, _ := strings.Cut(joined.Data.URL, "/")
			_, errs[i] = l.dial(strings.Replace(address, spanlab.Balancer, n.Address, 1), joined.Data.Token, "")
		})
	}
	all.Wait()
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}

const statusConnected = `"status":"connected"`

func TestAdmission(t *testing.T) {
	for mode, nodes := range map[string]int{"one node": 1, "off": 2, "by id": 2, "transparent": 2, "spanning": 3} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			c := startSigning(t, nodes, strings.Replace(mode, "one node", "off", 1))
			for _, scenario := range []struct {
				name, room string
				run        func(admissionLab)
			}{
				{"guests arrive together", `{}`, guestsArriveTogether},
				{"guests fill a room", `{"maxPeers":5}`, guestsFillARoom},
				{"unused guest tokens", `{}`, unusedGuestTokens},
				{"expiry", `{}`, sessionsOutlastTokens},
				{"deletion", `{}`, deletionRevokes},
				{"refused creation", `{}`, refusalCreatesNoRoom},
				{"promotion", `{}`, viewerIsPromoted},
				{"second device", `{}`, secondDevice},
				{"waiting room", `{"peerDisconnectedTimeout":2}`, grantRevokesNothing},
			} {
				t.Log("scenario:", scenario.name)
				scenario.run(newAdmissionLab(t, c, scenario.room))
			}
		})
	}
}

func guestsArriveTogether(l admissionLab) {
	guests, period := 30, time.Second
	if testkit.Soak() && testkit.Simulated() { // two cores cannot fill several rooms of 1,000 guests at once
		guests, period = 1000, 59*time.Second
	}
	began := time.Now()
	errs := l.arrive(guests, period)
	l.t.Logf("%d of %d guests have joined after %s", guests-len(errs), guests, time.Since(began))
	if len(errs) > 0 {
		l.t.Fatal(errs[0])
	}
	l.shows(statusConnected, guests)
	l.owner.Request(http.MethodDelete, "/room/"+l.room, "", nil)
}

func guestsFillARoom(l admissionLab) {
	for _, err := range l.arrive(20, 0) {
		if !strings.Contains(err.Error(), "is full") {
			l.t.Error(err)
		}
	}
	l.shows(statusConnected, 5)
}

func unusedGuestTokens(l admissionLab) {
	invitation := l.invite()
	guests := make([]spanlab.Account, 50)
	for i := range guests {
		l.owner.Request(http.MethodPost, "/call/join", invitation, &guests[i])
	}
	l.shows(`"status"`, 10)
	for _, guest := range []spanlab.Account{guests[0], guests[49]} {
		client := l.enters(l.entry, guest.Token, "")
		l.owner.Request(http.MethodDelete, "/room/"+l.room+"/peer/"+guest.Peer.ID, "", nil)
		l.closes(client, "Peer removed")
		l.refuses(guest.Token, "", "peer not found")
		l.refusesReconnect(guest.Token, guest.Peer.ID, "Peer removed")
	}
}

// expiring signs a peer token that is valid until a time.
func (l admissionLab) expiring(peer string, until time.Time) string {
	signer, err := token.New(l.owner.Env["FJ_SECRET_KEY_BASE"])
	if err != nil {
		l.t.Fatal(err)
	}
	return signer.Sign(token.Claims{Room: l.room, Peer: peer}, until.Add(-token.MaxAge))
}

func sessionsOutlastTokens(l admissionLab) {
	peer := l.owner.AddPeer(l.room).Peer.ID
	agentID, _ := agentlab.Add(l.t, l.owner.Fjord, l.room, "{}")
	until := time.Now().Add(5 * time.Second).Truncate(time.Second)
	unused := l.sign("ana", claims{"exp": until.Unix(), "jti": "unused"})
	sessions := []struct {
		node            *spanlab.Node
		token, clientID string
		client          lightClient
	}{
		{node: l.entry, token: l.sign("ana", claims{"exp": until.Unix()}), clientID: "laptop"},
		{node: l.entry, token: l.sign("ben", claims{"exp": until.Unix()})},
		{node: l.owner, token: l.expiring(peer, until)},
	}
	for i, s := range sessions {
		sessions[i].client = l.enters(s.node, s.token, s.clientID)
	}
	agent := agentlab.Connect(l.t, l.entry.Fjord, l.expiring(agentID, until))
	l.shows(statusConnected, len(sessions)+1)
	time.Sleep(time.Until(until) + 10*time.Millisecond)
	_ = agent.Conn.CloseNow()
	for _, s := range sessions {
		_ = s.client.CloseNow()
	}
	l.shows(statusConnected, 0)
	l.refuses(unused, "laptop", "expired token")
	for _, s := range sessions {
		l.refuses(s.token, "another client", "expired token")
		client := l.enters(s.node, s.token, s.clientID)
		l.shows(statusConnected, 1)
		_ = client.Close(websocket.StatusNormalClosure, "")
		l.shows(statusConnected, 0)
	}
	l.owner.AddPeer(l.room) // its confirmation follows the last leave to the replicas
	for _, s := range sessions {
		l.refuses(s.token, s.clientID, "expired token")
	}
	other := agentlab.Dial(l.t, l.entry.Fjord, l.expiring(agentID, until.Add(-time.Second)))
	other.Read(func(*pb.AgentResponse_TrackData) {})
	other.Closes("1000 expired token")
	agentlab.Connect(l.t, l.entry.Fjord, l.expiring(agentID, until))
	l.shows(statusConnected, 1)
}

func deletionRevokes(l admissionLab) {
	used := l.sign("ana", claims{"create": true, "iat": time.Now().Unix() - 60})
	client := l.enters(l.entry, used, "")
	unused := l.sign("ben", claims{"create": true})
	l.owner.Request(http.MethodDelete, "/room/"+l.room, "", nil)
	fresh := l.sign("ana", claims{"create": claims{"peerlessPurgeTimeout": 2}})
	l.closes(client, "Room stopped")
	l.refuses(used, "", "room not found")
	if l.owner.Env["FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED"] != "" { // such a cluster never has the id again
		return
	}
	client = l.enters(l.entry, fresh, "")
	l.refuses(unused, "", "room not found")
	_ = client.Close(websocket.StatusNormalClosure, "")
	testkit.Within(l.t, spanlab.Limit, "the room times out", func() bool {
		return !slices.ContainsFunc(l.Nodes, func(n *spanlab.Node) bool {
			return n.Status(http.MethodGet, "/room/"+l.room, "") != http.StatusNotFound
		})
	})
	l.enters(l.entry, fresh, "")
}

func refusalCreatesNoRoom(l admissionLab) {
	reason := "room is full"
	if l.owner.Env["FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED"] != "" {
		reason = "this cluster chooses room ids itself"
	}
	l.owner.Request(http.MethodDelete, "/room/"+l.room, "", nil)
	l.refusesCreation(claims{"maxPeers": 0}, reason)
}

// refusesCreation expects that the room does not exist, and that a token which would create it changes nothing.
func (l admissionLab) refusesCreation(create any, reason string) {
	l.t.Helper()
	l.refuses(l.sign("ana", claims{"create": create}), "", reason)
	for _, n := range l.Nodes {
		status := n.Status(http.MethodGet, "/room/"+l.room, "")
		if status != http.StatusNotFound {
			l.t.Errorf("GET of the room at %s: %d, want 404", n.Name, status)
		}
	}
}

func TestTokenCreatesNoRoomWithoutWebRTC(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.New(t)
		n := c.AddNode(map[string]string{"FJ_JOIN_KEY": testkit.JoinKey, "FJ_WEBRTC_USED": "false", "FJ_ROOM_ROUTING": "off", "FJ_PEER_HOST": ""})
		delete(n.Env, "FJ_REGION")
		n.Start()
		admissionLab{c, t, "visit", n, n}.refusesCreation(true, "this server has no WebRTC peers")
	})
}

func viewerIsPromoted(l admissionLab) {
	viewer := l.sign("ana", claims{"hidden": true, "iat": time.Now().Unix() - 60})
	l.enters(l.entry, viewer, "")
	for range 2 { // the second removal is in the same second as the token that it revokes
		peer := l.firstPeer()
		l.owner.Request(http.MethodDelete, peer, "", nil)
		speaker := l.sign("ana", claims{})
		l.enters(l.entry, speaker, "")
		l.refuses(viewer, "", "peer not found")
		l.refusesReconnect(viewer, path.Base(peer), "Peer removed")
		viewer = speaker
	}
}

func secondDevice(l admissionLab) {
	older := l.sign("ana", claims{"replace": true, "attributes": claims{"on": "laptop"}, "iat": time.Now().Unix() - 60})
	laptop := l.enters(l.owner, older, "laptop")
	l.shows(statusConnected, 1)
	l.refuses(l.sign("ana", claims{"attributes": claims{"on": "phone"}, "permissions": claims{"subscribe": false}}), "phone", "peer already connected")
	l.shows(`"on":"laptop"`, 1)
	l.shows(`"subscribe":false`, 0)

	phone := l.enters(l.entry, l.sign("ana", claims{"replace": true, "attributes": claims{"on": "phone"}}), "")
	l.closes(laptop, "Peer removed: joined on another device")
	l.shows(`"on":"phone"`, 1)
	l.refuses(older, "laptop", "peer already connected")
	l.enters(l.owner, l.sign("ana", claims{"replace": true}), "tablet")
	l.closes(phone, "peer already connected")
	l.shows(statusConnected, 1)
}

func grantRevokesNothing(l admissionLab) {
	link := l.sign("ana", claims{"permissions": claims{"subscribe": false}})
	var peer string
	for _, change := range []string{`{"permissions":{"subscribe":true},"attributes":{"admitted":true}}`, `{"permissions":{"publishAudio":false}}`} {
		client := l.enters(l.entry, link, "")
		peer = l.firstPeer()
		l.owner.Request(http.MethodPatch, peer, change, nil)
		_ = client.Close(websocket.StatusNormalClosure, "")
		l.shows(`"status"`, 0)
	}
	l.refuses(link, "", "peer not found")
	l.refusesReconnect(link, path.Base(peer), "peer not found") // a timeout is not a removal
}

// A call whose tokens have expired survives a graceful stop and a crash. The node that has restarted
// meanwhile knows both the sessions and a deletion that it has missed.
func TestExpiredTokensSurviveNodes(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := startSigning(t, 3, "spanning")
		deleted := newAdmissionLab(t, c, `{}`)
		revoked := signed(deleted.room, "ana", claims{"create": true, "iat": time.Now().Unix() - 1})
		l := newAdmissionLab(t, c, `{}`)
		first, second := c.Nodes[0], c.Nodes[1]
		until := time.Now().Add(8 * time.Second)
		short := claims{"exp": until.Unix()}
		ana := c.ConnectResuming(c.Addresses(first), signed(l.room, "ana", short), nil, spanlab.Audio("a"))
		ben := c.ConnectResuming(c.Addresses(second), signed(l.room, "ben", short), nil, spanlab.Audio("b"))
		plain := signed(l.room, "cleo", short)
		c.Rejoin(second, plain)
		ben.Sees("a")
		time.Sleep(time.Until(until))

		first.Terminate()
		ana.Sees("b")
		ben.Sees("a")
		second.Request(http.MethodDelete, "/room/"+deleted.room, "", nil)
		first.Start()
		c.WaitTrunks(spanlab.Limit)
		l.refuses(revoked.Token, "", "room not found")

		second.Kill(t)
		c.Rejoin(first, plain).Sees("a", "b")
	})
}
