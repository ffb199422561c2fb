package callreport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const retention = 7 * 24 * time.Hour

// lab is a cluster on simulated time.
type lab struct {
	t     *testing.T
	nodes []*node

	mu        sync.Mutex
	published []room.PeerReport
	serial    int
}

type node struct {
	*Service
	lab  *lab
	name string
	// guarded by lab.mu
	open         []room.PeerReport
	silent, dead bool
}

func inLab(t *testing.T, nodes, limit int, test func(*lab)) {
	synctest.Test(t, func(t *testing.T) {
		l := &lab{t: t}
		for i := range nodes {
			n := &node{lab: l, name: fmt.Sprint("n", i)}
			n.Service = New(Options{Limit: limit, Retention: retention, Cluster: n, Connections: n.connections, Publish: n.publish, Logger: slog.New(slog.DiscardHandler)})
			l.nodes = append(l.nodes, n)
		}
		test(l)
	})
}

// run lets time pass with the nodes' periodic work.
func (l *lab) run(d time.Duration) {
	ctx, cancel := context.WithTimeout(l.t.Context(), d+time.Millisecond)
	defer cancel()
	var group sync.WaitGroup
	for _, n := range l.nodes {
		group.Go(func() { _ = n.Run(ctx) })
	}
	group.Wait()
}

func (n *node) others(want func(*node) bool) []*node {
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(n.lab.nodes), func(o *node) bool { return o == n || n.silent || !want(o) })
}

func responds(n *node) bool { return !n.silent }

func (n *node) Self() Run { return Run{Node: n.name} }

func (n *node) Others() (runs []Run) {
	for _, o := range n.others(responds) {
		runs = append(runs, o.Self())
	}
	return runs
}

func (*node) Expected() []nodes.Member { return nil }

func (n *node) Silent() (names []string) {
	for _, o := range n.others(func(o *node) bool { return o.silent && !o.dead }) {
		names = append(names, o.name)
	}
	return names
}

func (n *node) Lost(r Run) bool {
	return len(n.others(func(o *node) bool { return o.dead && o.name == r.Node })) > 0
}

func (n *node) Ask(ctx context.Context, name, request string, args []byte) ([]byte, error) {
	for _, o := range n.others(func(o *node) bool { return !o.silent && o.name == name }) {
		return o.Handlers()[request](ctx, args)
	}
	return nil, errors.New("unreachable")
}

func (n *node) AskAll(ctx context.Context, request string, args []byte) (replies []Reply) {
	for _, o := range n.others(responds) {
		body, err := n.Ask(ctx, o.name, request, args)
		replies = append(replies, Reply{Node: o.name, Body: body, Err: err})
	}
	return replies
}

func (n *node) connections() []room.PeerReport {
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	return slices.Clone(n.open)
}

func (n *node) publish(r room.PeerReport) {
	for _, o := range n.others(responds) {
		o.EndedElsewhere(r)
	}
	n.lab.mu.Lock()
	defer n.lab.mu.Unlock()
	n.lab.published = append(n.lab.published, r)
}

// join returns the function that ends the connection.
func (n *node) join(id room.ID, life int64, identity, peer string) func(room.Disconnect) {
	time.Sleep(time.Millisecond)
	n.lab.serial++
	r := room.PeerReport{ID: id, Life: life, Webhook: "url", Connection: room.Connection{
		ID: fmt.Sprint("c", n.lab.serial), Peer: peer, Participant: room.Participant{Identity: identity}, JoinedAt: time.Now(),
	}}
	n.open = append(n.open, r)
	return func(reason room.Disconnect) {
		r.Connection.LeftAt, r.Connection.Reason = new(time.Now()), &reason
		n.Ended(r)
		n.open = slices.DeleteFunc(n.open, func(o room.PeerReport) bool { return o.Connection.ID == r.Connection.ID })
	}
}

// expect compares the calls of room r, each as "identity:reason,reason identity:reason".
func (n *node) expect(want ...string) Report {
	n.lab.t.Helper()
	report, got := n.Report(n.lab.t.Context(), "r"), []string{}
	for _, call := range report.Calls {
		text := ""
		for _, p := range call.Participants {
			text += " " + p.Identity + ":"
			for _, c := range p.Connections {
				if c.Reason == nil {
					c.Reason = new(room.Disconnect("connected"))
				}
				text += string(*c.Reason) + ","
			}
			text = strings.TrimSuffix(text, ",")
		}
		got = append(got, text[1:])
	}
	if !slices.Equal(got, want) {
		n.lab.t.Errorf("%s reports %q, want %q", n.name, got, want)
	}
	return report
}

func TestCallsAndParticipants(t *testing.T) {
	inLab(t, 2, 1<<20, func(l *lab) {
		a, b := l.nodes[0], l.nodes[1]
		a.join("r", 1, "", "p1")(room.ConnectionLost)
		time.Sleep(callGap - time.Second)
		b.join("r", 1, "ana", "p1")(room.Removed)
		a.join("r", 1, "ben", "p1")(room.Left)
		leave := a.join("r", 1, "ana", "p2")
		b.expect("ana:connection_lost,removed,connected ben:left")
		time.Sleep(20 * time.Hour)
		leave(room.Left)
		const first = "ana:connection_lost,removed,left ben:left"

		time.Sleep(callGap)
		b.join("r", 1, "ana", "p2")(room.RoomEnded)
		b.join("r", 2, "ana", "p3")(room.Left) // the room was created again
		a.join("other", 1, "ana", "p4")
		time.Sleep(retention - 21*time.Hour)
		l.run(time.Second)
		a.expect("ana:left", "ana:room_ended", first)
		if list := b.Rooms(t.Context(), "ANA", 0, 1); len(list.Rooms) != 1 || list.Rooms[0] != (ListedRoom{RoomID: "other"}) || !list.More {
			t.Errorf("first page: %+v", list)
		}
		if list := b.Rooms(t.Context(), "", 1, 5); len(list.Rooms) != 1 || list.Rooms[0].RoomID != "r" || list.More {
			t.Errorf("second page: %+v", list)
		}
		time.Sleep(21*time.Hour - time.Minute)
		l.run(time.Second)
		a.expect("ana:left", "ana:room_ended")
		time.Sleep(time.Minute)
		l.run(time.Second)
		if r := a.expect(); r.EvictedUntil != nil || a.Usage().Bytes != 0 || len(a.store.rooms) != 0 {
			t.Errorf("after the retention: %+v, %+v", r, a.Usage())
		}
	})
}

func TestMemoryLimit(t *testing.T) {
	const limit = 10_000
	inLab(t, 2, limit, func(l *lab) {
		a, b := l.nodes[0], l.nodes[1]
		a.join("r", 1, "ana", "p")(room.Left)
		for range 100 {
			b.join("busy", 1, "ben", "p")(room.Left)
		}
		if u := a.Usage(); u.Bytes > limit || u.Evicted != 0 || u.EvictedCopies == 0 {
			t.Errorf("copies go first: %+v", u)
		}
		if u := b.Usage(); u.Bytes > limit || int(u.Evicted)+u.Connections != 100 {
			t.Errorf("%+v", u)
		}
		if r := a.expect("ana:left"); r.EvictedUntil == nil {
			t.Error("the eviction is not visible")
		}
	})
	inLab(t, 1, 1<<30, func(l *lab) {
		for range maxPerRoom + 3 {
			l.nodes[0].join("r", 1, "ana", "p")(room.Replaced)
		}
		if u := l.nodes[0].Usage(); u.Connections != maxPerRoom || u.Evicted != 3 {
			t.Errorf("one room: %+v", u)
		}
	})
}

func TestStandbyReportsForALostNode(t *testing.T) {
	inLab(t, 3, 1<<20, func(l *lab) {
		a, b, c := l.nodes[0], l.nodes[1], l.nodes[2]
		left, leave := a.join("r", 1, "ben", "p1"), a.join("r", 1, "ana", "p2")
		l.run(time.Minute)
		left(room.Left)
		a.silent = true
		l.run(2 * staleAfter)
		if r := c.expect("ben:left ana:connected"); len(r.MissingNodes) != 1 || len(l.published) != 1 {
			t.Errorf("while it is silent: %+v, published %+v", r.Gaps, l.published)
		}
		a.dead = true
		l.run(time.Minute)
		c.expect("ben:left ana:node_lost")
		if len(l.published) != 2 || !l.published[1].Inferred || l.published[1].Webhook != "url" || b.standby.bytes != 0 {
			t.Errorf("published %+v, %d bytes of copies", l.published, b.standby.bytes)
		}

		a.silent, a.dead = false, false // it was a network partition
		c.expect("ben:left ana:connected")
		leave(room.Removed)
		a.silent = true
		b.expect("ben:left ana:removed")
	})
}
