package mixed

// Rooms that span nodes, when nodes and networks fail.

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seed"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// threeSeats is a call with a peer on each node; a is on the home.
type threeSeats struct {
	*spanlab.Cluster
	audience
	room                string
	home, second, third *spanlab.Node
	a, b, c             *spanlab.Peer
}

func meetOnThree(t *testing.T, env map[string]string) *threeSeats {
	m := &threeSeats{Cluster: spanlab.Start(t, env)}
	m.audience = newAudience(t, m.Cluster)
	m.room, m.home, m.second, m.third = m.Room(m.config())
	m.a, m.b, m.c = m.Join(m.home, m.room, camera("a")), m.Join(m.second, m.room, camera("b")), m.Join(m.third, m.room, camera("c"))
	m.a.Sees("b", "c")
	m.b.Sees("a", "c")
	m.c.Sees("a", "b")
	return m
}

// oneHome waits until exactly one of the nodes is the home of the only room.
func oneHome(t *testing.T, limit time.Duration, nodes ...*spanlab.Node) {
	t.Helper()
	testkit.Deadline(t, limit, "the room has one home", func() bool {
		homes := 0.0
		for _, n := range nodes {
			homes += n.Metric("fishjam_rooms ")
		}
		return homes == 1
	})
}

// undisturbed checks that b and c have lost nothing of each other.
func (m *threeSeats) undisturbed(t *testing.T) {
	t.Helper()
	for track, p := range map[string]*spanlab.Peer{"b": m.c, "c": m.b} {
		p.Sees(track)
		decodes(t, p, track)
		if missing, _ := p.Missing(track); missing > 0 || !p.Open() {
			t.Errorf("%s: %d packets are missing; open: %v", track, missing, p.Open())
		}
		for _, e := range p.Events() {
			if strings.HasSuffix(e.Type, "Removed") && (strings.Contains(string(e.Data), m.b.Peer.ID) || strings.Contains(string(e.Data), m.c.Peer.ID)) {
				t.Errorf("%s %s", e.Type, e.Data)
			}
		}
		m.heard(t, m.room, p.Peer.ID, cameIn, m.second, m.third)
	}
	m.heard(t, m.room, "room_", "room_created", m.second, m.third)
}

// heirsMetric sums a metric over the two nodes that outlive the first home.
func (m *threeSeats) heirsMetric(prefix string) float64 {
	return m.second.Metric(prefix) + m.third.Metric(prefix)
}

func TestTakeoverOfAKilledHome(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		m := meetOnThree(t, nil)
		gone := m.Join(m.home, m.room, camera("gone"))
		m.b.Sees("gone")
		m.home.Kill(t)
		oneHome(t, time.Second, m.second, m.third)
		late := m.Join(m.third, m.room, camera("late"))
		back := m.Rejoin(m.second, m.a.Account, camera("a2"))
		back.Sees("b", "c", "late")
		m.c.Sees("a2")
		m.heard(t, m.room, gone.Peer.ID, cameIn+" peer_disconnected track_removed", m.second, m.third)
		m.heard(t, m.room, m.a.Peer.ID, republished, m.second, m.third)
		m.heard(t, m.room, late.Peer.ID, cameIn, m.second, m.third)
		m.undisturbed(t)

		m.home.Start()
		m.WaitTrunks(spanlab.Limit)
		m.Rejoin(m.home, gone.Account).Sees("a2", "b", "c")
	})
}

func TestTakeoverOfAnUnpluggedHome(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		m := meetOnThree(t, nil)
		m.Unplug(m.home)
		oneHome(t, 4*time.Second, m.second, m.third)
		back := m.Rejoin(m.second, m.a.Account, camera("a2"))
		m.c.Sees("a2")
		m.heard(t, m.room, m.a.Peer.ID, republished)
		m.home.Host.Mend()
		oneHome(t, 5*time.Second, m.Nodes...)
		m.a.Closes("1000 peer already connected")
		m.WaitTrunks(5 * time.Second)
		m.Join(m.home, m.room).Sees("a2", "b", "c")
		if back.Sees("b", "c"); !back.Open() {
			t.Error("the newer connection has lost")
		}
		m.heard(t, m.room, m.a.Peer.ID, republished, m.Nodes...)
		if n := m.heirsMetric("fjord_webhook_held"); n != 0 {
			t.Errorf("%v webhooks still count as held back", n)
		}
		m.undisturbed(t)
	})
}

func TestTakeoverInASplit(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		m := meetOnThree(t, nil)
		doomed := m.Join(m.home, m.room, camera("doomed"))
		m.b.Sees("doomed")
		m.Split(m.home)
		end := time.Now().Add(map[bool]time.Duration{false: 5 * time.Second, true: 30 * time.Second}[testkit.Soak()])
		oneHome(t, 4*time.Second, m.second, m.third)
		m.second.Request(http.MethodDelete, "/room/"+m.room+"/peer/"+doomed.Peer.ID, "", nil)
		here, there := m.Join(m.home, m.room, camera("here")), m.Join(m.third, m.room, camera("there"))
		here.Sees("a", "doomed")
		there.Sees("b", "c")
		time.Sleep(time.Until(end))
		m.home.Host.Mend()
		oneHome(t, spanlab.Limit, m.Nodes...)
		doomed.Closes("1000 Peer removed")
		here.Sees("a", "b", "c", "there")
		m.b.Sees("a", "here")
		m.a.Sees("b", "there")
		for _, p := range []*spanlab.Peer{m.a, here, there} {
			m.heard(t, m.room, p.Peer.ID, cameIn, m.Nodes...)
		}
		m.heard(t, m.room, doomed.Peer.ID, cameIn+" track_removed peer_disconnected peer_deleted", m.Nodes...)
		m.undisturbed(t)
	})
}

// The split lasts until each side has taken the other for dead.
func TestTakeoverInALongSplit(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		m := meetOnThree(t, map[string]string{"FJ_DIST_NET_TICKTIME": "6"})
		m.Split(m.home)
		testkit.Deadline(t, 2*spanlab.Limit, "the sides give each other up", func() bool {
			return strings.Count(fmt.Sprint(m.hook.of(m.room)), "peer_disconnected") == 3
		})
		m.home.Host.Mend()
		m.a.Sees("b", "c")
		m.b.Sees("a")
		oneHome(t, spanlab.Limit, m.Nodes...)
		const back = cameIn + " peer_disconnected track_removed peer_connected track_added"
		m.heard(t, m.room, m.a.Peer.ID, back, m.second, m.third)
		m.heard(t, m.room, m.b.Peer.ID, back, m.home)
		if n := m.c.Count("endpointRemoved"); n != 1 || strings.Count(fmt.Sprint(m.sockets[m.second].of(m.room)), "peer_disconnected") != 1 {
			t.Errorf("those who stayed together have lost %d peers: %v", n, m.sockets[m.second].of(m.room))
		}
	})
}

func TestTakeoverByTheSecondHeir(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		m := meetOnThree(t, nil)
		m.Join(m.second, m.room).Sees("a") // the node with most peers is the first heir
		m.home.Kill(t)
		time.Sleep(upTo(seed.Rand(t), 500*time.Millisecond))
		m.second.Kill(t)
		oneHome(t, 2*time.Second, m.third)
		m.Rejoin(m.third, m.a.Account, camera("a2")).Sees("c")
		m.c.Sees("a2")
		m.heard(t, m.room, m.b.Peer.ID, cameIn+" peer_disconnected track_removed", m.third)
		m.heard(t, m.room, "room_", "room_created", m.third)
	})
}

// A node that drains or stops hands its rooms over. They end with the last one, if its disk does not return.
func TestTakeoverInOrder(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		m := meetOnThree(t, map[string]string{"FJ_RESTART_IN_PLACE": "false"})
		m.home.Request(http.MethodPost, "/drain", "", nil)
		oneHome(t, 2*time.Second, m.second, m.third)
		m.b.Sees("a")
		m.a.Leave()
		m.home.WaitExit(t, spanlab.Limit)
		m.undisturbed(t)
		m.second.Signal(t, syscall.SIGTERM)
		m.b.Closes("1012 Node lost, connect again")
		m.Rejoin(m.third, m.b.Account).Sees("c")
		m.third.Signal(t, syscall.SIGTERM)
		m.c.Closes("1000 Room stopped")
		m.heard(t, m.room, "room_", "room_created room_crashed")
	})
}

// checkAlternation: of peers with one track each, nothing begins or ends twice in a row.
func checkAlternation(t *testing.T, events []string) {
	t.Helper()
	subjects := map[string]string{
		"room_created": "room", "peer_added": "peer", "peer_deleted": "peer", "peer_connected": "socket", "peer_disconnected": "socket",
		"track_added": "track", "track_removed": "track", "peer_metadata_updated": "metadata",
	}
	last := map[string]string{}
	for _, event := range events {
		kind, about, _ := strings.Cut(event, " ")
		if subjects[kind] == "" || last[subjects[kind]+about] == kind {
			t.Fatalf("%s is illegal in %q", event, events)
		}
		last[subjects[kind]+about] = kind
	}
}
