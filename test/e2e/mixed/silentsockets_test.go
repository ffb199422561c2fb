package mixed

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// authenticatedSocket sends the first message, and awaits the response.
func authenticatedSocket(t *testing.T, n *spanlab.Node, kind string, auth proto.Message) *websocket.Conn {
	t.Helper()
	ws, _, err := websocket.Dial(t.Context(), "ws://"+n.Address+"/socket/"+kind+"/websocket", &websocket.DialOptions{HTTPClient: n.Client()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ws.CloseNow() })
	message, _ := proto.Marshal(auth)
	err = ws.Write(t.Context(), websocket.MessageBinary, message)
	if err == nil {
		_, _, err = ws.Read(t.Context())
	}
	if err != nil {
		t.Fatalf("the %s is not accepted: %v", kind, err)
	}
	return ws
}

// socketKinds each return a function that connects the same client to the room "r" again and again.
// remote is the node as the clients' machine reaches it.
var socketKinds = map[string]func(t *testing.T, n, remote *spanlab.Node) func() *websocket.Conn{
	"client": func(t *testing.T, n, remote *spanlab.Node) func() *websocket.Conn {
		auth := &pb.PeerMessage_AuthRequest{Token: n.AddPeer("r").Token}
		return func() *websocket.Conn {
			return authenticatedSocket(t, remote, "peer", &pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: auth}})
		}
	},
	"agent": func(t *testing.T, n, remote *spanlab.Node) func() *websocket.Conn {
		_, token := agentlab.Add(t, n.Fjord, "r", "{}")
		auth := &pb.AgentRequest_AuthRequest{Token: token}
		return func() *websocket.Conn {
			return authenticatedSocket(t, remote, "agent", &pb.AgentRequest{Content: &pb.AgentRequest_AuthRequest_{AuthRequest: auth}})
		}
	},
	"backend": func(t *testing.T, _, remote *spanlab.Node) func() *websocket.Conn {
		auth := &pb.ServerMessage_AuthRequest{Token: testkit.Token}
		return func() *websocket.Conn {
			return authenticatedSocket(t, remote, "server", &pb.ServerMessage{Content: &pb.ServerMessage_AuthRequest_{AuthRequest: auth}})
		}
	},
	"LiveKit client": func(t *testing.T, _, remote *spanlab.Node) func() *websocket.Conn {
		query, response := (&grantsLab{room: "r"}).token("cy", ""), "join"
		return func() *websocket.Conn {
			s := dialRTC(t, remote, query)
			if join := s.await(response).GetJoin(); join != nil {
				query, response = query+"&reconnect=1&sid="+join.GetParticipant().GetSid(), "reconnect"
			}
			return s.ws
		}
	},
	"LiveKit worker": func(t *testing.T, _, remote *spanlab.Node) func() *websocket.Conn {
		return func() *websocket.Conn { return registerWorker(t, remote, "").ws }
	},
}

// forgetfulFirewall returns a function after which a host drops all packets of the TCP connections so far.
func forgetfulFirewall(h *testkit.Host) (forget func()) {
	var mu sync.Mutex
	forgotten := map[uint16]bool{}
	h.Simulated.Drop(func(p simnet.Packet) bool {
		mu.Lock()
		defer mu.Unlock()
		if p.From.Addr() == h.Addresses[0] && !p.UDP && !forgotten[p.From.Port()] {
			forgotten[p.From.Port()] = false
		}
		return !p.UDP && (forgotten[p.From.Port()] || forgotten[p.To.Port()])
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		for port := range forgotten {
			forgotten[port] = true
		}
	}
}

// reading discards messages, and so responds to pings.
func reading(ws *websocket.Conn) *websocket.Conn {
	go func() {
		for err := error(nil); err == nil; {
			_, _, err = ws.Read(context.Background())
		}
	}()
	return ws
}

func pongs(ws *websocket.Conn) bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return ws.Ping(ctx) == nil
}

func TestWebsocketsInAPauseAndInSilence(t *testing.T) {
	for name, prepare := range socketKinds {
		t.Run(name, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startRestartLab(t, t.TempDir(), "spanning", nil)
				respondsWith(t, l.n, http.MethodPost, "/room", `{"roomId":"r"}`, http.StatusCreated, "")
				remote := &spanlab.Node{Fjord: testkit.ReachFrom(l.Clients, l.n.API, l.n.Process), Address: l.n.Address}
				forget, connect := forgetfulFirewall(l.Clients), prepare(t, l.n, remote)
				first := reading(connect())
				for _, pause := range []time.Duration{time.Second, 5 * time.Second} {
					l.Clients.Simulated.StallLink(l.n.Host.Simulated, pause)
					if !pongs(first) {
						t.Fatalf("a pause of %s has ended the websocket", pause)
					}
				}

				forget()
				began := time.Now()
				second := reading(connect())
				if !pongs(second) || time.Since(began) > 2*time.Second {
					t.Fatalf("a new websocket has not replaced the silent one after %s", time.Since(began))
				}

				forget()
				time.Sleep(time.Minute + time.Second)
				l.Clients.Mend()
				if pongs(first) || pongs(second) {
					t.Error("the node has kept a websocket that was silent for a minute")
				}
			})
		})
	}
}
