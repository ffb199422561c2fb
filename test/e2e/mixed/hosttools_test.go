package mixed

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// backend is not the room's owner, where the routing mode allows that.
func (l admissionLab) backend() *spanlab.Node {
	if l.entry.Env["FJ_ROOM_ROUTING"] == "off" {
		return l.owner
	}
	return l.entry
}

func (l admissionLab) hosts(method, path, body string) {
	l.t.Helper()
	l.backend().Request(method, "/room/"+l.room+"/"+path, body, nil)
}

// waiting returns the id of the last of so many waiting visitors.
func (l admissionLab) waiting(count int) string {
	l.t.Helper()
	var m struct{ Waiting []struct{ ID string } }
	testkit.Within(l.t, spanlab.Limit, "the visitors wait", func() bool {
		l.backend().Request(http.MethodGet, "/room/"+l.room+"/meeting", "", &m)
		return len(m.Waiting) == count
	})
	return m.Waiting[count-1].ID
}

// knock authenticates as Fishjam's SDKs do. The first frame that it receives closes the lightClient.
func (l admissionLab) knock(text string) lightClient {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), spanlab.Limit)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, "ws://"+l.entry.Address+"/socket/peer/websocket", &websocket.DialOptions{HTTPClient: l.entry.Client()})
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = conn.CloseNow() })
	frame, _ := proto.Marshal(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: text}}})
	_ = conn.Write(ctx, websocket.MessageBinary, frame) // the read reports the close reason
	client := lightClient{conn, make(chan error, 1)}
	go func() {
		_, data, err := conn.Read(l.t.Context())
		if err == nil {
			err = websocket.CloseError{Reason: "received " + string(data)}
		}
		client.closed <- err
	}()
	return client
}

func TestHostTools(t *testing.T) {
	for _, mode := range []string{"off", "by id", "transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			c := startSigningWith(t, 2, mode, func(n *spanlab.Node) { n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir() })
			runMeeting(newAdmissionLab(t, c, `{}`), mode)
		})
	}
}

func TestPassOfAJoinTokenLapsesThroughACrash(t *testing.T) {
	for _, mode := range []string{"transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			c := startSigningWith(t, 2, mode, func(n *spanlab.Node) { n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir() })
			l := newAdmissionLab(t, c, `{}`)
			ana, ben, cem := l.sign("ana", validForADay(time.Now())), l.sign("ben", validForADay(time.Now())), l.sign("cem", validForADay(time.Now()))
			visit := func(token string) {
				_ = l.enters(l.entry, token, "").Close(websocket.StatusNormalClosure, "")
				time.Sleep(time.Second)
			}

			l.enters(l.entry, cem, "")
			visit(ana)
			visit(ben)
			l.hosts(http.MethodPatch, "meeting", `{"locked":true}`)
			time.Sleep(100 * time.Second)
			visit(ana) // a slow reload
			time.Sleep(admit.ReturnTime - time.Minute)
			l.refuses(ben, "", "room is locked")

			for _, n := range l.Nodes {
				n.Kill(t)
			}
			for _, n := range l.Nodes {
				n.Start()
			}
			awaitSigning(t, c, mode)
			time.Sleep(time.Minute)
			l.refuses(ana, "", "room is locked")
			l.enters(l.entry, cem, "") // a client that has not left
		})
	}
}

func runMeeting(l admissionLab, mode string) {
	const serverMute = `"mutedBy":"server"`
	speaker := l.owner.AddPeer(l.room)
	l.Rejoin(l.owner, speaker, spanlab.Audio("talk"))
	l.hosts(http.MethodPatch, "meeting", `{"waitingRoom":true}`)

	// The first frame that a waiting guest gets is the close frame, so it has no SDP to receive media with.
	var guest spanlab.Account
	l.backend().Request(http.MethodPost, "/call/join", l.invite(), &guest)
	held := l.knock(guest.Token)
	id := l.waiting(1)
	l.hosts(http.MethodPost, "message", `{"message":"secret"}`)
	l.enters(l.entry, l.sign("chair", claims{"exempt": true}), "")
	l.hosts(http.MethodPost, "waiting/"+id+"/deny", "")
	l.closes(held, "entry denied")

	ben := signed(l.room, "ben", claims{"hidden": true})
	joined := make(chan *spanlab.Peer, 1)
	go func() {
		p, _ := l.Connect(l.entry.Address, ben, nil, spanlab.Audio("question"))
		joined <- p
	}()
	l.hosts(http.MethodPost, "waiting/"+l.waiting(1)+"/admit", "")
	viewer := <-joined
	if viewer == nil {
		l.t.Fatal("the admitted viewer has not joined")
	}
	viewer.Sees("talk")
	listener := l.Rejoin(l.owner, signed(l.room, "minutes", claims{"exempt": true}))
	l.hosts(http.MethodPatch, "peer/"+viewer.ID(), `{"hidden":false}`)
	listener.Sees("question")
	if err := viewer.Say("updateEndpointMetadata", false, claims{"metadata": claims{"hand": 1, "name": "Ben"}}); err != nil {
		l.t.Fatal(err)
	}
	l.shows(`"hand"`, 1)
	l.hosts(http.MethodPost, "peer/"+viewer.ID()+"/lower_hand", "")
	l.shows(`{"name":"Ben"}`, 1)
	l.hosts(http.MethodPost, "mute_all", `{"except":["`+speaker.Peer.ID+`"]}`)
	l.shows(serverMute, 1)

	added := l.backend().AddPeer(l.room)
	l.offers(l.owner, l.sign("encoder", claims{}), http.StatusServiceUnavailable)
	l.hosts(http.MethodPatch, "meeting", `{"locked":true,"joinMuted":true}`)
	for _, n := range l.Nodes {
		n.Kill(l.t)
	}
	for _, n := range l.Nodes {
		n.Start()
	}
	awaitSigning(l.t, l.Cluster, mode)
	testkit.Within(l.t, spanlab.Limit, "the room is restored", func() bool {
		return l.backend().Status(http.MethodPost, "/room/"+l.room+"/peer", `{"type":"webrtc"}`) == http.StatusLocked
	})
	l.waiting(2)
	l.refuses(l.sign("late", claims{}), "", "room is locked")
	l.offers(l.owner, l.sign("late", claims{}), http.StatusLocked)
	if _, err := l.dial(l.owner.Address, added.Token, "client"); err == nil || !strings.Contains(err.Error(), "waiting for the host") {
		l.t.Fatalf("a waiting peer of the backend: %v", err)
	}
	l.hosts(http.MethodPost, "admit_all", "")
	listener = l.Rejoin(l.owner, added)
	l.Rejoin(l.entry, ben, spanlab.Audio("again"))
	l.Rejoin(l.entry, signed(l.room, "encoder", claims{}), spanlab.Audio("new"))
	l.shows(serverMute, 2)
	l.Rejoin(l.owner, speaker, spanlab.Audio("talk"))
	listener.Sees("talk")
	if !listener.Received("again").Last.IsZero() || !listener.Received("new").Last.IsZero() {
		l.t.Error("muted audio has arrived")
	}
	l.hosts(http.MethodPatch, "peer/"+viewer.ID()+"/track/again", `{"muted":false}`)
	listener.Sees("again")
	l.hosts(http.MethodPost, "unmute_all", "")
	listener.Sees("new")
}

func TestIdentityThatStopsWaitingCanAskAgain(t *testing.T) {
	for _, mode := range []string{"off", "transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newAdmissionLab(t, startSigningWith(t, 2, mode, func(*spanlab.Node) {}), `{}`)
			l.hosts(http.MethodPatch, "meeting", `{"waitingRoom":true}`)
			ana := l.sign("ana", claims{})
			stop := func() { l.entry.Request(http.MethodPost, "/call/stop_waiting", `{"invitation":"`+ana+`"}`, nil) }

			l.refuses(ana, "client", "waiting for the host")
			l.waiting(1)
			stop()
			testkit.Within(t, time.Second, "no visitor waits", func() bool {
				_, body, _ := l.backend().Do(http.MethodGet, "/room/"+l.room+"/meeting", "")
				return strings.Contains(body, `"waiting":[]`)
			})

			l.refuses(ana, "client", "waiting for the host")
			l.hosts(http.MethodPost, "waiting/"+l.waiting(1)+"/admit", "")
			stop() // too late to undo the admission
			l.enters(l.entry, ana, "client")
		})
	}
}
