package mixed

// What a LiveKit backend and other participants observe of a participant.

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// backendLab is a grantsLab that receives LiveKit's webhooks.
type backendLab struct {
	*grantsLab
	events chan *lkpb.WebhookEvent
}

func inBackendLabs(t *testing.T, test func(*testing.T, *backendLab)) {
	t.Helper()
	for _, layout := range []layout{{"plain", "off", 1}, {"transparent", "transparent", 2}, {"spanning", "spanning", 2}} {
		simlab.Subtest(t, layout.name, func(t *testing.T) { test(t, startBackendLab(t, layout, func(*spanlab.Node) {})) })
	}
}

func startBackendLab(t *testing.T, layout layout, change func(*spanlab.Node)) *backendLab {
	t.Helper()
	c, l := spanlab.New(t), &backendLab{events: make(chan *lkpb.WebhookEvent, 100)}
	listener, err := c.Clients.Listen("tcp", c.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: l}}
	server.Start()
	t.Cleanup(server.Close)
	for range layout.nodes {
		n := c.AddNode(map[string]string{
			"FJ_ROOM_ROUTING": layout.routing, "FJ_PEER_HOST": "", "FJ_DIST_ENABLED": fmt.Sprint(layout.nodes > 1),
			"FJ_LIVEKIT_KEYS": "key: " + grantsSecret, "FJ_LIVEKIT_WEBHOOK_URL": server.URL,
		})
		change(n)
		n.Start()
	}
	awaitSigning(t, c, layout.routing)
	l.grantsLab = &grantsLab{layoutLab: &layoutLab{Cluster: c, layout: layout, t: t}, room: "r", backend: c.Nodes[0], entry: c.Nodes[layout.nodes-1]}
	return l
}

func (l *backendLab) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if e := new(lkpb.WebhookEvent); protojson.Unmarshal(body, e) == nil && e.Participant != nil {
		l.events <- e
	}
}

// receives returns the next webhook about a participant, of which want has the event, identity, state and reason.
func (l *backendLab) receives(want string) *lkpb.WebhookEvent {
	l.t.Helper()
	select {
	case e := <-l.events:
		p := e.Participant
		if got := strings.TrimSuffix(fmt.Sprint(e.Event, " ", p.Identity, " ", p.State, " ", p.DisconnectReason), " UNKNOWN_REASON"); got != want {
			l.t.Fatalf("got %q, want %q", got, want)
		}
		return e
	case <-time.After(time.Minute):
		l.t.Fatalf("no webhook %q", want)
		return nil
	}
}

// lists waits until each node has one participant with the state.
func (l *backendLab) lists(identity string, want lkpb.ParticipantInfo_State) *lkpb.ParticipantInfo {
	l.t.Helper()
	p := &lkpb.ParticipantInfo{}
	for _, n := range l.Nodes {
		testkit.Within(l.t, time.Second, fmt.Sprint(n.Name, " lists ", identity, " as ", want), func() bool {
			_, text := l.fetch(n, "/twirp/livekit.RoomService/GetParticipant", l.token("backend", `,"roomAdmin":true`), fmt.Sprintf(`{"room":"r","identity":%q}`, identity))
			return protojson.Unmarshal([]byte(text), p) == nil && p.State == want
		})
	}
	return p
}

// connect answers the server's first offer.
func (l *backendLab) connect(c grantsClient) {
	l.t.Helper()
	check := func(err error) {
		l.t.Helper()
		if err != nil {
			l.t.Fatal(err)
		}
	}
	api, err := mediaclient.NewAPI(l.ClientOptions())
	check(err)
	pc, err := api.NewPeerConnection(webrtc.Configuration{})
	check(err)
	l.t.Cleanup(func() { _ = pc.Close() })
	check(pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: c.await("offer").GetOffer().GetSdp()}))
	answer, err := pc.CreateAnswer(nil)
	check(err)
	check(pc.SetLocalDescription(answer))
	c.say("answer {sdp: %q}", answer.SDP)
}

// activate joins with a media connection.
func (l *backendLab) activate(n *spanlab.Node, identity string) (grantsClient, string) {
	l.t.Helper()
	c, sid := l.enter(n, identity)
	l.connect(c)
	l.receives("participant_joined " + identity + " ACTIVE")
	return c, sid
}

func (c grantsClient) sees(sid string, want lkpb.ParticipantInfo_State) {
	c.t.Helper()
	for {
		for _, p := range c.await("update").GetUpdate().GetParticipants() {
			if p.Sid == sid {
				if p.State != want {
					c.t.Errorf("%s is %v, want %v", p.Identity, p.State, want)
				}
				return
			}
		}
	}
}

func TestLiveKitParticipantIsActiveWithItsMediaConnection(t *testing.T) {
	inBackendLabs(t, func(t *testing.T, l *backendLab) {
		observer, _ := l.activate(l.backend, "observer")
		ana, sid := l.enter(l.entry, "ana")
		observer.sees(sid, lkpb.ParticipantInfo_JOINED)
		before := l.lists("ana", lkpb.ParticipantInfo_JOINED)
		if time.Sleep(3 * time.Second); len(l.events) > 0 {
			t.Fatalf("without a media connection: %v", <-l.events)
		}

		l.connect(ana)
		ana.sees(sid, lkpb.ParticipantInfo_ACTIVE)
		observer.sees(sid, lkpb.ParticipantInfo_ACTIVE)
		if e := l.receives("participant_joined ana ACTIVE"); e.Room.NumParticipants != 2 || e.Participant.Version <= before.Version || e.Participant.JoinedAt == 0 {
			t.Errorf("got %v after %v", e, before)
		}
		l.lists("ana", lkpb.ParticipantInfo_ACTIVE)

		ana.rtcSocket = dialRTC(t, l.backend, ana.refresh+"&reconnect=1&sid="+sid)
		ana.sees(sid, lkpb.ParticipantInfo_ACTIVE)
		l.lists("ana", lkpb.ParticipantInfo_ACTIVE)
		ana.leave()
		l.receives("participant_left ana DISCONNECTED CLIENT_INITIATED")
	})
}

func TestLiveKitKindDetailsOutlastAFullReconnect(t *testing.T) {
	inBackendLabs(t, func(t *testing.T, l *backendLab) {
		token := testkit.SignJWT(grantsSecret, `{"alg":"HS256"}`,
			`{"iss":"key","sub":"ana","exp":4e9,"kind":"connector","kindDetails":["connector_twilio","misspelled"],"video":{"roomJoin":true,"room":"r"}}`)
		for range 2 {
			token = l.join(token).refresh
			if p := l.lists("ana", lkpb.ParticipantInfo_JOINED); fmt.Sprint(p.Kind, p.KindDetails) != "CONNECTOR [CONNECTOR_TWILIO]" {
				t.Error(p)
			}
		}
	})
}

func TestLiveKitConnectionIsAborted(t *testing.T) {
	inBackendLabs(t, func(t *testing.T, l *backendLab) {
		ana, _ := l.enter(l.entry, "ana")
		time.Sleep(time.Second)
		ana.leave()
		l.receives("participant_connection_aborted ana DISCONNECTED CLIENT_INITIATED")

		ben, _ := l.enter(l.entry, "ben")
		ben.say("answer {sdp: %q}", strings.ReplaceAll(ben.await("offer").GetOffer().GetSdp(), "actpass", "active"))
		for len(l.events) == 0 { // its websocket works, and its ICE does not
			ben.say("ping: 1")
			time.Sleep(time.Second)
		}
		l.receives("participant_connection_aborted ben DISCONNECTED CONNECTION_TIMEOUT")
	})
}

func TestLiveKitWebhooksHaveTheReasonThatParticipantsGet(t *testing.T) {
	inBackendLabs(t, func(t *testing.T, l *backendLab) {
		observer, _ := l.activate(l.backend, "observer")
		for request, want := range map[string]lkpb.DisconnectReason{
			"leave {reason: USER_REJECTED}": lkpb.DisconnectReason_USER_REJECTED,
			"leave {reason: ROOM_DELETED}":  lkpb.DisconnectReason_CLIENT_INITIATED,
			"simulate {node_failure: true}": lkpb.DisconnectReason_STATE_MISMATCH,
			`offer {sdp: "x"}`:              lkpb.DisconnectReason_MEDIA_FAILURE,
		} {
			c, sid := l.activate(l.entry, "ana")
			c.say("%s", request)
			observer.seesLeave(sid, want)
			l.receives("participant_left ana DISCONNECTED " + want.String())
		}
	})
}

func (c grantsClient) seesRecording(want bool) {
	c.t.Helper()
	c.first(func(r *lkpb.SignalResponse) bool {
		return r.GetRoomUpdate() != nil && r.GetRoomUpdate().Room.ActiveRecording == want
	})
}

func TestLiveKitRecorderSetsActiveRecording(t *testing.T) {
	inBackendLabs(t, func(t *testing.T, l *backendLab) {
		observer, _ := l.activate(l.backend, "observer")
		listed := func() bool {
			_, text := l.fetch(l.backend, "/twirp/livekit.RoomService/ListRooms", l.token("backend", `,"roomList":true`), "{}")
			var list lkpb.ListRoomsResponse
			return protojson.Unmarshal([]byte(text), &list) == nil && list.Rooms[0].ActiveRecording
		}
		for i, grants := range []string{`,"recorder":true`, `,"recorder":true,"hidden":true`} {
			name := fmt.Sprint("recorder", i)
			c := grantsClient{rtcSocket: dialRTC(t, l.entry, l.token(name, grants))}
			l.connect(c)
			observer.seesRecording(true)
			if e := l.receives("participant_joined " + name + " ACTIVE"); !e.Room.ActiveRecording || !listed() {
				t.Errorf("with %s: %v", grants, e.Room)
			}
			c.leave()
			observer.seesRecording(false)
			if e := l.receives("participant_left " + name + " DISCONNECTED CLIENT_INITIATED"); e.Room.ActiveRecording || listed() {
				t.Errorf("after %s: %v", grants, e.Room)
			}
		}
	})
}
