package mixed

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

const jsonHookKey = "0123456789abcdef0123456789abcdef"

// jsonBackend receives JSON webhooks. It fails the first attempt of the first one.
type jsonBackend struct {
	t   *testing.T
	url string

	mu      sync.Mutex
	refused string
	bodies  []string
}

func startJSONBackend(t *testing.T, c *spanlab.Cluster) *jsonBackend {
	l, err := c.Clients.Listen("tcp", c.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	b := &jsonBackend{t: t}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: b}}
	server.Start()
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

func (b *jsonBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil { // its node was killed
		return
	}
	var event struct{ ID string }
	mac := hmac.New(sha256.New, []byte(jsonHookKey))
	_, _ = fmt.Fprintf(mac, "%s.%s.%s", r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp"), body)
	if json.Unmarshal(body, &event) != nil || event.ID != r.Header.Get("Webhook-Id") || r.Header.Get("Content-Type") != "application/json" ||
		r.Header.Get("Webhook-Signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) {
		b.t.Errorf("webhook %v: %s", r.Header, body)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refused == "" {
		b.refused = string(body)
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	b.bodies = append(b.bodies, string(body))
}

func (b *jsonBackend) has(texts ...string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.bodies, func(body string) bool { return containsAll(body, texts...) })
}

func (b *jsonBackend) gets(kind string, texts ...string) {
	b.t.Helper()
	testkit.Within(b.t, 3*spanlab.Limit, fmt.Sprint("a webhook ", kind, texts), func() bool { return b.has(append(texts, `"type":"`+kind+`"`)...) })
}

// startReporting starts a node for each binary; "" is the one under test.
func startReporting(t *testing.T, routing string, binaries []string, change func(env map[string]string)) *spanlab.Cluster {
	c := spanlab.New(t)
	for _, binary := range binaries {
		n := c.AddNode(map[string]string{"FJ_ROOM_ROUTING": routing, "FJ_DIST_ENABLED": fmt.Sprint(len(binaries) > 1)})
		if n.Binary = binary; binary == "" {
			n.Env["FJ_JOIN_KEY"] = testkit.JoinKey
			n.Env["FJ_WEBHOOK_FORMAT"], n.Env["FJ_WEBHOOK_TOPICS"] = "json", "report"
			n.Env["FJ_WEBHOOK_SECRET"] = base64.StdEncoding.EncodeToString([]byte(jsonHookKey))
		}
		if routing != "spanning" {
			delete(n.Env, "FJ_PEER_HOST")
			delete(n.Env, "FJ_REGION")
		}
		if change != nil {
			change(n.Env)
		}
		n.Start()
	}
	if routing == "spanning" {
		c.WaitTrunks(spanlab.Limit)
	}
	for _, n := range c.Nodes {
		testkit.Within(t, spanlab.Limit, "each node has probed the others", func() bool {
			_, body, _ := n.Do(http.MethodGet, "/cluster/room", "")
			return len(binaries) == 1 || strings.Count(body, `"rooms":[]`) == len(binaries)
		})
	}
	return c
}

// signalingOnly is an authenticated websocket without media.
func signalingOnly(t *testing.T, n *spanlab.Node, a spanlab.Account) (ws *websocket.Conn) {
	t.Helper()
	request, _ := proto.Marshal(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: a.Token}}})
	testkit.Within(t, spanlab.Limit, "the peer is authenticated", func() bool {
		var err error
		if ws, _, err = websocket.Dial(t.Context(), "ws://"+n.Address+"/socket/peer/websocket", &websocket.DialOptions{HTTPClient: n.Client()}); err != nil {
			t.Fatal(err)
		}
		if err = ws.Write(t.Context(), websocket.MessageBinary, request); err == nil {
			_, _, err = ws.Read(t.Context())
		}
		return err == nil
	})
	t.Cleanup(func() { _ = ws.CloseNow() })
	return ws
}

func reportAt(n *spanlab.Node, room string) (r callreport.Report) {
	n.Request(http.MethodGet, "/room/"+room+"/report", "", &r)
	return r
}

// reportsStays waits for the calls of a room, each as "identity:reason,reason identity:reason".
func reportsStays(t *testing.T, n *spanlab.Node, room string, want ...string) (r callreport.Report) {
	t.Helper()
	var last []string
	testkit.Within(t, 3*spanlab.Limit, fmt.Sprint(n.Name, " reports ", want), func() bool {
		var calls []string
		r = reportAt(n, room)
		for _, call := range r.Calls {
			var participants []string
			for _, p := range call.Participants {
				var reasons []string
				for _, c := range p.Connections {
					if reasons = append(reasons, "connected"); c.Reason != nil {
						reasons[len(reasons)-1] = string(*c.Reason)
					}
				}
				participants = append(participants, p.Identity+":"+strings.Join(reasons, ","))
			}
			calls = append(calls, strings.Join(participants, " "))
		}
		if !slices.Equal(calls, last) {
			last = calls
			t.Log(n.Name, calls)
		}
		return slices.Equal(calls, want)
	})
	return r
}

// Webhooks, reports and the log agree on who left and why, through any node, and after a node is lost.
func TestJSONWebhooksAndCallReports(t *testing.T) {
	for routing, nodes := range map[string]int{"off": 1, "transparent": 2, "spanning": 3} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			c := startReporting(t, routing, make([]string, nodes), nil)
			backend := startJSONBackend(t, c)
			config := fmt.Sprintf(`{"roomId":"lesson","webhookUrl":%q}`, backend.url)
			room, owner, second, third := c.Room(config)
			backend.gets("room_created")
			if !backend.has(backend.refused) {
				t.Errorf("the retry differs from %s", backend.refused)
			}
			socket := listen(t, second.Fjord)

			ana := c.Rejoin(owner, signed(room, "ana", claims{"attributes": claims{"name": "<Ana>"}}), camera("a"))
			ben := c.Rejoin(second, signed(room, "ben", nil))
			ben.Sees("a")
			testkit.Within(t, spanlab.Limit, "the server's figures are in the report", func() bool {
				calls := reportAt(third, room).Calls
				if len(calls) != 1 || len(calls[0].Participants) != 2 {
					return false
				}
				a, b := calls[0].Participants[0].Quality, calls[0].Participants[1].Quality
				if a.Downlink != nil || b.Uplink != nil || b.Audio != nil || b.Video != nil {
					t.Fatalf("figures that were not measured: %+v, %+v", a, b)
				}
				return a.Uplink != nil && b.Downlink != nil && a.TimeToFirstMediaMs != nil && b.TimeToFirstMediaMs != nil && b.Transport != nil
			})

			_ = signalingOnly(t, second, signed(room, "cleo", nil)).CloseNow()
			backend.gets("peer_disconnected", `"identity":"cleo"`, `"reason":"connection_lost"`)
			_ = signalingOnly(t, third, signed(room, "cleo", nil)).Close(websocket.StatusGoingAway, "")
			backend.gets("peer_disconnected", `"identity":"cleo"`, `"reason":"left"`)
			testkit.Within(t, spanlab.Limit, "another node's socket has the reason", func() bool { return socket.reportsAll("peerDisconnected", `"left"`) })
			r := reportsStays(t, owner, room, "ana:connected ben:connected cleo:connection_lost,left")
			owner.Request(http.MethodDelete, "/room/"+room+"/peer/"+r.Calls[0].Participants[1].Connections[0].Peer, "", nil)
			backend.gets("peer_disconnected", `"identity":"ben"`, `"reason":"removed"`)
			backend.gets("peer_report", `"identity":"ben"`, `"reason":"removed"`) // the media node has acted on it
			owner.Request(http.MethodDelete, "/room/"+room, "", nil)
			backend.gets("peer_deleted", `"attributes":{"name":"<Ana>"}`, `"reason":"room_ended"`)
			backend.gets("peer_report", `"identity":"ana"`, `"reason":"room_ended"`, `"transport":"udp"`, `"audio":null`)
			owner.WaitLog(t, spanlab.Limit, `room_id=lesson .*identity=ana reason=room_ended .*uplink_loss=.* peer left`)
			if ana.Leave(); socket.reportsAll("peerReport") {
				t.Error("a socket got a report without opting in")
			}

			const first = "ana:room_ended ben:removed cleo:connection_lost,left"
			reportsStays(t, third, room, first)
			testkit.Within(t, spanlab.Limit, "the room is created again", func() bool {
				owner.Status(http.MethodPost, "/room", config) // it may be created despite a timeout
				return second.Status(http.MethodGet, "/room/"+room, "") == http.StatusOK && owner.Status(http.MethodGet, "/room/"+room, "") == http.StatusOK
			})
			signalingOnly(t, second, signed(room, "dan", nil))
			backend.gets("peer_connected", `"identity":"dan"`)
			r = reportsStays(t, third, room, "dan:connected", first)
			if nodes == 1 {
				return
			}
			i := slices.IndexFunc(c.Nodes, func(n *spanlab.Node) bool { return n.Name == r.Calls[0].Participants[0].Connections[0].Node })
			lost, survivor := c.Nodes[i], c.Nodes[(i+1)%nodes]
			testkit.Within(t, 5*spanlab.Limit, "the standby has a copy", func() bool { return survivor.Metric("fjord_report_standby_connections") == 1 })
			lost.Kill(t)
			if routing == "spanning" {
				backend.gets("peer_disconnected", `"identity":"dan"`, `"reason":"node_lost"`)
			} else {
				backend.gets("room_crashed", `"reason":"node_lost"`)
			}
			backend.gets("peer_report", `"identity":"dan"`, `"reason":"node_lost"`)
			reportsStays(t, survivor, room, "dan:node_lost", first)
		})
	}
}
