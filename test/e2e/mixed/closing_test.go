package mixed

// Closing events when the last copy of a room stops.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// closingEvent is an event in JSON, or in LiveKit's format.
type closingEvent struct {
	ID, Type, Event string
	Data            struct{ PeerID string }
	Participant     struct{ Identity string }
}

// closingLab has one room with a publisher on each node.
type closingLab struct {
	*spanlab.Cluster
	t     *testing.T
	room  string
	owner *spanlab.Node
	peers []*spanlab.Peer

	mu    sync.Mutex
	hooks []closingEvent
}

func startClosingLab(t *testing.T, routing string, binaries []string, persistent bool) *closingLab {
	l := &closingLab{Cluster: spanlab.New(t), t: t}
	listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: l}}
	server.Start()
	t.Cleanup(server.Close)
	for _, binary := range binaries {
		n := l.AddNode(map[string]string{
			"FJ_ROOM_ROUTING": routing, "FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_PEER_HOST": "", "FJ_WEBHOOK_FORMAT": "json",
			"FJ_LIVEKIT_KEYS": "key: " + jsonHookKey, "FJ_LIVEKIT_WEBHOOK_URL": server.URL + "/livekit", "FJ_DIST_ENABLED": fmt.Sprint(routing != "off"),
			"FJ_RESTART_IN_PLACE": fmt.Sprint(persistent), // or a stop would store the room
		})
		n.Binary = binary
	}
	l.start(l.Nodes...)
	l.room, l.owner, _, _ = l.Room(fmt.Sprintf(`{"webhookUrl":%q,"persistent":%t}`, server.URL, persistent))
	for i, n := range l.Nodes {
		if routing != "spanning" {
			n = l.owner
		}
		l.peers = append(l.peers, l.Join(n, l.room, spanlab.Audio(fmt.Sprint("voice", i))))
		l.expect(spanlab.Limit, l.peers[i].Peer.ID, opened)
	}
	return l
}

// ServeHTTP drops the retries of a webhook. GET /events would still show an event that was logged twice.
func (l *closingLab) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var e closingEvent
	if json.NewDecoder(r.Body).Decode(&e) == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		if !slices.Contains(l.hooks, e) {
			l.hooks = append(l.hooks, e)
		}
	}
}

func (l *closingLab) start(nodes ...*spanlab.Node) {
	for _, n := range nodes {
		n.Start()
	}
	if len(nodes) == len(l.Nodes) && nodes[0].Env["FJ_ROOM_ROUTING"] == "spanning" {
		l.WaitTrunks(spanlab.Limit)
	}
}

func (l *closingLab) stopTogether() {
	for _, n := range l.Nodes {
		n.Signal(l.t, syscall.SIGTERM)
	}
	for _, n := range l.Nodes {
		n.WaitExit(l.t, 3*spanlab.Limit)
	}
}

// kill first waits until every disk has all events.
func (l *closingLab) kill(nodes ...*spanlab.Node) {
	for _, n := range nodes {
		testkit.Within(l.t, spanlab.Limit, "the log is on disk", func() bool {
			_, file, _ := n.Do(http.MethodGet, "/backup", "")
			return n.Metric("fjord_events_nodes_behind") == 0 && strings.Count(file, `{"event":"track_published"`) >= len(l.peers)
		})
	}
	nodes[0].AddPeer(l.room) // a backup may show a write that is not committed, but an acknowledged change follows it
	for _, n := range nodes {
		n.Kill(l.t)
	}
}

// Each sequence has Fjord's events of a peer or the room, and LiveKit's.
type sequence [2]string

var (
	opened = sequence{"peer_connected track_added ", "participant_joined track_published "}
	closed = sequence{"peer_disconnected track_removed ", "track_unpublished participant_left "}
)

func sequenceOf(events []closingEvent, peer string) (s sequence) {
	for _, e := range events {
		if cmp.Or(e.Data.PeerID, e.Participant.Identity) != peer || slices.Contains([]string{"peer_added", "peer_metadata_updated", "peer_report"}, e.Type) {
			continue
		}
		if e.Type != "" {
			s[0] += e.Type + " "
		} else {
			s[1] += e.Event + " "
		}
	}
	return s
}

// expect compares the webhooks of a peer, or with "" of the room, and GET /events at each running node.
func (l *closingLab) expect(limit time.Duration, peer string, parts ...sequence) {
	l.t.Helper()
	var want, got sequence
	for _, part := range parts {
		want[0], want[1] = want[0]+part[0], want[1]+part[1]
	}
	defer func() {
		if got != want {
			l.t.Errorf("webhooks of %q:\n got %q\nwant %q", peer, got, want)
		}
	}()
	testkit.Within(l.t, limit, "the webhooks arrive", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		got = sequenceOf(l.hooks, peer)
		return len(got[0]) >= len(want[0]) && len(got[1]) >= len(want[1])
	})
	for _, n := range l.Nodes {
		if !n.Exited() {
			var page struct{ Events []closingEvent }
			n.Request(http.MethodGet, "/events?room="+l.room, "", &page)
			if logged := sequenceOf(page.Events, peer)[0]; logged != want[0] {
				l.t.Errorf("GET /events at %s:\n got %q\nwant %q", n.Name, logged, want[0])
			}
		}
	}
}

// rejoinFirst checks that the first peer's new connection follows the end of its old one, and that the
// other connections end.
func (l *closingLab) rejoinFirst(at *spanlab.Node, limit time.Duration) {
	l.t.Helper()
	l.Rejoin(at, l.peers[0].Account, spanlab.Audio("again"))
	for _, p := range l.peers[1:] {
		l.expect(limit, p.Peer.ID, opened, closed)
	}
	l.expect(limit, l.peers[0].Peer.ID, opened, closed, opened)
}

func TestLastNodesCloseTheConnections(t *testing.T) {
	for name, stop := range map[string]func(*closingLab){
		"together": (*closingLab).stopTogether,
		"in turn": func(l *closingLab) {
			for _, n := range l.Nodes {
				n.Terminate()
			}
		},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			l := startClosingLab(t, "spanning", make([]string, 3), true)
			stop(l)
			for _, p := range l.peers {
				l.expect(spanlab.Limit, p.Peer.ID, opened, closed)
			}
			l.start(l.Nodes...)
			l.rejoinFirst(l.Nodes[0], spanlab.Limit)
		})
	}
}

// The room's owner cannot reach another node, so neither knows whether the other stops too.
func TestNodesThatStopInAPartitionCloseTheConnections(t *testing.T) {
	cut, reset := (*testkit.Host).Cut, (*testkit.Host).Reset
	for name, c := range map[string]struct {
		fault      func(a, b *testkit.Host)
		before     time.Duration
		nodes      int
		persistent bool
		twoOwners  bool // each reports the end of the connections
	}{
		"after a reset":                  {fault: reset, nodes: 2, persistent: true},
		"unconfirmed handover":           {fault: cut, nodes: 2, persistent: true},
		"unconfirmed handover, no disk":  {fault: cut, nodes: 2},
		"nobody takes the room":          {fault: cut, before: 8 * time.Second, nodes: 2, persistent: true},
		"nobody takes the room, no disk": {fault: cut, before: 8 * time.Second, nodes: 2},
		"a third node reaches both":      {fault: reset, before: 8 * time.Second, nodes: 3, persistent: true, twoOwners: true},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			l := startClosingLab(t, "spanning", make([]string, c.nodes), c.persistent)
			c.fault(l.owner.Host, l.Others(l.owner)[0].Host)
			time.Sleep(c.before)
			l.stopTogether()
			l.owner.Host.Mend()
			l.start(l.Nodes...)
			testkit.Within(t, 6*spanlab.Limit, "every connection has ended", func() bool { return len(l.stillConnected()) == 0 })
			if c.twoOwners {
				return
			}
			time.Sleep(3 * spanlab.Limit) // until each node has had its turn to report the same again
			for _, p := range l.peers {
				l.expect(spanlab.Limit, p.Peer.ID, opened, closed)
			}
			if !c.persistent {
				l.expect(spanlab.Limit, "", sequence{"room_created room_crashed ", "room_started room_finished "})
			}
		})
	}
}

// An operator who gives up spanning rooms after such a stop gets the missing events too.
func TestStopInAPartitionIsClosedInAnotherMode(t *testing.T) {
	for name, c := range map[string]struct {
		routing string
		alone   bool
	}{
		"transparent":          {routing: "transparent"},
		"off":                  {routing: "off"},
		"without distribution": {routing: "off", alone: true},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			l := startClosingLab(t, "spanning", make([]string, 2), false)
			l.owner.Host.Cut(l.Others(l.owner)[0].Host)
			l.stopTogether()
			l.owner.Host.Mend()
			for _, n := range l.Nodes {
				n.Env["FJ_ROOM_ROUTING"], n.Env["FJ_DIST_ENABLED"] = c.routing, fmt.Sprint(!c.alone)
				delete(n.Env, "FJ_PEER_HOST")
			}
			if c.alone {
				l.start(l.owner)
			} else {
				l.start(l.Nodes...)
			}
			for _, p := range l.peers {
				l.expect(6*spanlab.Limit, p.Peer.ID, opened, closed)
			}
			l.expect(spanlab.Limit, "", sequence{"room_created room_crashed ", "room_started room_finished "})
		})
	}
}

// The owner restarts alone, and must not report the calls that continue beyond the partition.
func TestRestartInAPartitionClosesNoRunningCall(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := startClosingLab(t, "spanning", make([]string, 3), true)
		for _, n := range l.Others(l.owner) {
			l.owner.Host.Cut(n.Host)
		}
		l.owner.Terminate()
		l.owner.Start()
		time.Sleep(2 * spanlab.Limit)
		l.owner.Host.Mend()
		l.WaitTrunks(3 * spanlab.Limit)
		time.Sleep(5 * spanlab.Limit)
		for i, n := range l.Nodes {
			if n == l.owner {
				l.expect(spanlab.Limit, l.peers[i].Peer.ID, opened, closed)
			} else {
				l.expect(spanlab.Limit, l.peers[i].Peer.ID, opened)
			}
		}
	})
}

// stillConnected lists the peers that a backend takes for connected.
func (l *closingLab) stillConnected() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var peers []string
	for _, e := range l.hooks {
		switch e.Type {
		case "peer_connected":
			peers = append(peers, e.Data.PeerID)
		case "peer_disconnected", "peer_deleted":
			peers = slices.DeleteFunc(peers, func(id string) bool { return id == e.Data.PeerID })
		case "room_crashed":
			peers = nil
		}
	}
	return peers
}

func TestRestartedNodesCloseTheConnections(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := startClosingLab(t, "spanning", make([]string, 2), true)
		l.kill(l.Nodes...)
		l.start(l.Nodes...)
		l.rejoinFirst(l.Nodes[0], 4*spanlab.Limit)
	})
}

// The kill comes as soon as the backend knows of the deletion.
func TestRoomDeletedJustBeforeAKillHasNotCrashed(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := startSigningWith(t, 1, "off", func(n *spanlab.Node) { n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir() })
		n, ears := c.Nodes[0], newAudience(t, c)
		config := fmt.Sprintf(`{"webhookUrl":%q}`, ears.hook.url)
		deleted, lost := n.MustPostRoom(t, config).ID, n.MustPostRoom(t, config).ID
		time.Sleep(time.Second) // so that no write of the log is due
		n.Request(http.MethodDelete, "/room/"+deleted, "", nil)
		testkit.Within(t, time.Second, "the backend knows of the deletion", func() bool { return ears.hook.counts("room_deleted")[deleted] == 1 })
		n.Kill(t)
		n.Start()
		testkit.Within(t, spanlab.Limit, "it learns of the other room's end", func() bool { return ears.hook.counts("room_crashed")[lost] > 0 })
		testkit.During(t, 5*time.Second, "the deleted room has not crashed", func() bool { return ears.hook.counts("room_crashed")[deleted] == 0 })
	})
}

// The kill comes as soon as the backend knows of the join.
func TestJoinJustBeforeAKillGetsItsLeave(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := startSigningWith(t, 1, "off", func(n *spanlab.Node) { n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir() })
		n, ears := c.Nodes[0], newAudience(t, c)
		room := n.MustPostRoom(t, fmt.Sprintf(`{"persistent":true,"webhookUrl":%q}`, ears.hook.url)).ID
		account := n.AddPeer(room)
		time.Sleep(time.Second) // so that no write of the log is due
		t.Cleanup(sfupeer.NewSession([]string{n.Address}, account.Token, c.ClientOptions()).Close)
		testkit.Within(t, time.Second, "the backend knows of the join", func() bool { return ears.hook.counts("peer_connected")[room] == 1 })
		n.Kill(t)
		n.Start()
		testkit.Within(t, spanlab.Limit, "it learns of the leave", func() bool { return ears.hook.counts("peer_disconnected")[room] > 0 })
	})
}
