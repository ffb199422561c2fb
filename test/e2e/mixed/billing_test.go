package mixed

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

type billedEvent struct {
	ID, Type string
	Data     struct {
		RoomID, Identity string
		Report           struct{ JoinedAt, LeftAt time.Time }
	}
}

// billingBackend keeps JSON webhooks by id. With the status 0 it resets connections.
type billingBackend struct {
	status atomic.Int64

	mu     sync.Mutex
	events map[string]billedEvent
}

func (b *billingBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var e billedEvent
	status := int(b.status.Load())
	if status == 0 || json.NewDecoder(r.Body).Decode(&e) != nil {
		panic(http.ErrAbortHandler)
	}
	if w.WriteHeader(status); status == http.StatusOK {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.events[e.ID] = e
	}
}

// moment is what a client knows of when the server saw something.
type moment struct{ from, to time.Time }

func during(fn func()) moment {
	from := time.Now()
	fn()
	return moment{from, time.Now()}
}

func (m moment) near(at time.Time) bool {
	return at.After(m.from.Add(-2*time.Second)) && at.Before(m.to.Add(2*time.Second))
}

type visit struct {
	room, identity string
	socket         *websocket.Conn
	joined, left   moment
}

type billing struct {
	*spanlab.Cluster
	t       *testing.T
	routing string
	backend *billingBackend
	url     string
	visits  []*visit
}

func startBilling(t *testing.T, routing string, nodes int) *billing {
	b := &billing{t: t, routing: routing, backend: &billingBackend{events: map[string]billedEvent{}}}
	b.Cluster = startReporting(t, routing, make([]string, nodes), func(env map[string]string) { env["FJ_RESOURCES_BASE_PATH"] = t.TempDir() })
	l, err := b.Clients.Listen("tcp", b.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: b.backend}}
	server.Start()
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

type roomKind int

const (
	spreadRoom roomKind = iota // its peers connect to all nodes, and those of the others to the owner
	plainRoom
	persistentRoom
)

// arrive connects peers to a new room.
func (b *billing) arrive(count int, kind roomKind) (visits []*visit, owner *spanlab.Node) {
	room, owner, _, _ := b.Room(fmt.Sprintf(`{"webhookUrl":%q,"persistent":%t}`, b.url, kind == persistentRoom))
	for i := range count {
		v, at := &visit{room: room, identity: fmt.Sprint("user-", len(b.visits))}, owner
		if kind == spreadRoom {
			at = b.Nodes[i%len(b.Nodes)]
		}
		v.joined = during(func() { v.socket = signalingOnly(b.t, at, signed(room, v.identity, nil)) })
		v.socket.SetReadLimit(-1)
		go func() { // so that it responds to pings
			for err := error(nil); err == nil; {
				_, _, err = v.socket.Read(b.t.Context())
			}
		}()
		visits, b.visits = append(visits, v), append(b.visits, v)
	}
	return visits, owner
}

func depart(visits []*visit) {
	for _, v := range visits {
		v.left = during(func() { _ = v.socket.Close(websocket.StatusNormalClosure, "") })
	}
}

const floodSize = 300

func (b *billing) flood(v *visit) {
	for i := range floodSize {
		kind := "updateEndpointMetadata"
		if i == 0 {
			kind = "connect"
		}
		event := &pb.PeerMessage_MediaEvent{Data: fmt.Sprintf(`{"type":%q,"data":{"metadata":{"n":%d}}}`, kind, i)}
		message, _ := proto.Marshal(&pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: event}})
		if err := v.socket.Write(b.t.Context(), websocket.MessageBinary, message); err != nil {
			b.t.Fatal(err)
		}
	}
	b.until("the flood is in the log", func() bool { return b.count(v.room, "peer_metadata_updated") == floodSize })
}

// until polls slowly, because its conditions read the whole log.
func (b *billing) until(what string, done func() bool) {
	b.t.Helper()
	testkit.Within(b.t, time.Minute, what, func() bool {
		ok := done()
		if !ok {
			time.Sleep(200 * time.Millisecond)
		}
		return ok
	})
}

// replay pages through the log, at another node each time.
func (b *billing) replay(room string) map[string]billedEvent {
	events, cursor := map[string]billedEvent{}, ""
	for i, more := 0, true; more; i++ {
		var page struct {
			Events []billedEvent
			Cursor string
			More   bool
		}
		query := "/events?limit=700&after=" + cursor
		if room != "" {
			query += "&room=" + room
		}
		b.Nodes[i%len(b.Nodes)].Request(http.MethodGet, query, "", &page)
		for _, e := range page.Events {
			events[e.ID] = e
		}
		cursor, more = page.Cursor, page.More
	}
	return events
}

func (b *billing) count(room, kind string) (n int) {
	for _, e := range b.replay(room) {
		if e.Type == kind {
			n++
		}
	}
	return n
}

func (b *billing) formed() {
	if b.routing == "spanning" {
		b.WaitTrunks(spanlab.Limit)
	}
	for _, n := range b.Nodes {
		b.until(n.Name+" reaches the others", func() bool {
			_, body, _ := n.Do(http.MethodGet, "/cluster/room", "")
			return len(b.Nodes) == 1 || strings.Count(body, `"rooms":[`) == len(b.Nodes)
		})
	}
	b.until("all copies are made", func() bool {
		return !slices.ContainsFunc(b.Nodes, func(n *spanlab.Node) bool { return n.Metric("fjord_events_nodes_behind") > 0 })
	})
}

func (b *billing) stored(visits []*visit, owner *spanlab.Node) {
	b.until("the state file has the connections", func() bool {
		_, file, _ := owner.Do(http.MethodGet, "/backup", "")
		return strings.Contains(file, fmt.Sprintf(`"identity":%q`, visits[len(visits)-1].identity))
	})
}

// crash kills nodes during visits.
func (b *billing) crash(visits []*visit, nodes ...*spanlab.Node) {
	time.Sleep(3 * time.Second) // so that the time of the join is too early for the leave
	b.formed()
	left := during(func() {
		for _, n := range nodes {
			n.Kill(b.t)
		}
	})
	for _, v := range visits {
		v.left = left
	}
}

// disagreement compares the backend's ledger with the log and with the clients.
func (b *billing) disagreement() string {
	b.backend.mu.Lock()
	ledger := maps.Clone(b.backend.events)
	b.backend.mu.Unlock()
	got := map[string]billedEvent{}
	for _, e := range ledger {
		got[e.Type+" "+cmp.Or(e.Data.Identity, e.Data.RoomID)] = e
	}
	for _, v := range b.visits {
		report := got["peer_report "+v.identity].Data.Report
		closing := cmp.Or(got["peer_disconnected "+v.identity].ID, got["peer_deleted "+v.identity].ID)
		if b.routing == "transparent" { // a survivor reports only the room
			closing = cmp.Or(closing, got["room_crashed "+v.room].ID)
		}
		if got["peer_connected "+v.identity].ID == "" || closing == "" || !v.joined.near(report.JoinedAt) || !v.left.near(report.LeftAt) {
			return fmt.Sprintf("%s stayed from %v to %v; the backend has %v, closed by %q", v.identity, v.joined.from, v.left.from, report, closing)
		}
	}
	logged := b.replay("")
	for id, e := range logged {
		if ledger[id].Type != e.Type && e.Type != "peer_metadata_updated" {
			return fmt.Sprintf("only the log has %+v", e)
		}
	}
	for id, e := range ledger {
		if logged[id].Type != e.Type {
			return fmt.Sprintf("only the backend has %+v", e)
		}
	}
	return ""
}

func (b *billing) audit() {
	last := ""
	defer func() { b.t.Log(last) }()
	b.until("webhooks, the log and the clients agree", func() bool {
		last = b.disagreement()
		return last == ""
	})
	reported := map[string][]time.Time{}
	for i, v := range b.visits {
		if i == 0 || v.room != b.visits[i-1].room {
			for _, call := range reportAt(b.Nodes[i%len(b.Nodes)], v.room).Calls {
				for _, p := range call.Participants {
					c := p.Connections[len(p.Connections)-1]
					reported[p.Identity] = []time.Time{c.JoinedAt, *cmp.Or(c.LeftAt, new(time.Time))}
				}
			}
		}
		if times := reported[v.identity]; times == nil || !v.joined.near(times[0]) || !v.left.near(times[1]) {
			b.t.Errorf("the call report has %v for %s, who stayed from %v to %v", times, v.identity, v.joined.from, v.left.from)
		}
	}
}

// Two hundred peers, or 500 in the long form, come and go while the backend fails, a guest floods, and nodes are stopped,
// killed, partitioned and replaced. The backend then has every visit.
func TestBilling(t *testing.T) {
	for routing, nodes := range map[string]int{"off": 1, "transparent": 3, "spanning": 3} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			b := startBilling(t, routing, nodes)
			for i, status := range []int64{http.StatusOK, http.StatusNotFound, http.StatusOK, 0, http.StatusBadGateway} {
				b.backend.status.Store(status)
				visits, _ := b.arrive(rounds(20, 80), spreadRoom)
				if i == 3 {
					b.flood(visits[0])
				}
				depart(visits)
			}
			visits, owner := b.arrive(40, plainRoom)
			if nodes > 1 {
				b.Split(owner)
			}
			depart(visits)
			if nodes > 1 {
				owner.Host.Mend()
			}
			b.formed()

			visits, owner = b.arrive(30, plainRoom)
			b.stored(visits, owner)
			b.crash(visits, owner)
			replace := func(n *spanlab.Node) {
				if nodes > 1 {
					n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir()
				}
				n.Start()
				b.formed()
			}
			replace(owner)
			b.until("the crash is reported", func() bool {
				room := visits[0].room
				return b.count(room, "peer_report") >= 30 && (b.count(room, "peer_disconnected") >= 30 || b.count(room, "room_crashed") > 0)
			})
			for _, n := range b.Nodes {
				n.Terminate()
				replace(n)
			}

			visits, owner = b.arrive(15, plainRoom)
			b.stored(visits, owner)
			more, owner := b.arrive(15, persistentRoom)
			b.stored(more, owner)
			b.crash(append(visits, more...), b.Nodes...)
			b.backend.status.Store(http.StatusOK)
			for _, n := range b.Nodes {
				n.Start()
			}
			b.formed()
			b.audit()
		})
	}
}

// A server websocket gets what happened on another node while their connection was broken.
func TestNotificationsSurviveABrokenConnection(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := startReporting(t, "transparent", make([]string, 2), func(env map[string]string) {
			env["FJ_DIST_GRACE_PERIOD"], env["FJ_DIST_NET_TICKTIME"] = "60", "4"
		})
		ears := map[*spanlab.Node]*listener{c.Nodes[0]: listen(t, c.Nodes[0].Fjord), c.Nodes[1]: listen(t, c.Nodes[1].Fjord)}
		room, owner, other, _ := c.Room("")
		owner.AddPeer(room)
		agree := func(count int) {
			testkit.Within(t, 3*spanlab.Limit, "both websockets have the same events", func() bool {
				return len(ears[owner].of(room)) == count && slices.Equal(ears[owner].of(room), ears[other].of(room))
			})
		}
		agree(2)
		owner.Host.Reset(other.Host)
		owner.AddPeer(room)
		testkit.Within(t, 3*spanlab.Limit, "the connection is lost", func() bool { return owner.NodesInCluster() == 1 })
		owner.AddPeer(room)
		owner.Request(http.MethodDelete, "/room/"+room, "", nil)
		owner.Host.Mend()
		agree(8)
	})
}
