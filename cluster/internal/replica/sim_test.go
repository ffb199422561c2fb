package replica

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/room"
)

// sim is a cluster whose messages, clocks and faults are in the hands of a test.
type sim struct {
	t       *testing.T
	now     time.Time
	nodes   []*simNode
	queue   []letter
	starts  uint32
	outside []string // what webhooks and nodes without a replica get

	cordoned Node

	claims    int
	claimTime time.Duration // how long each takes
}

type letter struct {
	from, to *simNode
	text     []byte
}

type simNode struct {
	*Replica
	sim      *sim
	side     int // nodes hear those of their side
	skew     time.Duration
	draining bool
	proven   map[Node]bool
	sockets  map[[2]string]bool // by room and peer
	heard    listener
	metrics  listener
	events   []room.Event // as its listeners have heard them
}

func newSim(t *testing.T, n int) *sim {
	s := &sim{t: t, now: time.Unix(1e9, 0), nodes: make([]*simNode, n)}
	for i := range n {
		s.start(i)
	}
	return s
}

// start starts a node, in place of the one that is there.
func (s *sim) start(i int) {
	s.starts++
	n := &simNode{sim: s, proven: map[Node]bool{}, sockets: map[[2]string]bool{}, heard: listener{}, metrics: listener{}}
	n.Replica = New(NodeOf(fmt.Sprint("n", i), s.starts), n)
	s.nodes[i] = n
}

func (n *simNode) Now() time.Time   { return n.sim.now.Add(n.skew) }
func (n *simNode) Dead(o Node) bool { return n.proven[o] }
func (n *simNode) Changed(room.ID)  {}

func (n *simNode) Cordoned(o Node) bool { return o == n.sim.cordoned }

func (n *simNode) TookOver(room.ID, Node) {
	n.sim.claims++
	n.sim.now = n.sim.now.Add(n.sim.claimTime)
}

func (n *simNode) Heard() map[Node]Member {
	heard := map[Node]Member{}
	for _, o := range n.sim.nodes {
		if o != n && o.side == n.side {
			heard[o.self] = Member{Draining: o.draining}
		}
	}
	return heard
}

func (n *simNode) Broadcast(m Message) { n.Send("", m) }

func (n *simNode) Send(to Node, m Message) {
	text, err := json.Marshal(m)
	if err != nil {
		n.sim.t.Fatal(err)
	}
	for _, o := range n.sim.nodes {
		if o != n && o.side == n.side && (to == "" || to == o.self) {
			n.sim.queue = append(n.sim.queue, letter{n, o, text})
		}
	}
}

func (n *simNode) Notify(x Notification) {
	for to, l := range map[Audience]listener{Listeners: n.heard, Metrics: n.metrics} {
		if x.To&to != 0 && !l.hear(x.Event) {
			n.sim.t.Fatalf("%s, audience %d: %#v is illegal after %v", n.self, to, x.Event, l.facts())
		}
	}
	if x.To&Listeners != 0 {
		n.events = append(n.events, x.Event)
	}
	if x.To&Outside != 0 {
		n.sim.outside = append(n.sim.outside, strings.TrimPrefix(fmt.Sprintf("%T", x.Event), "room."))
	}
}

func (n *simNode) connect(id room.ID, peer string) {
	if _, err := n.Peer(id, peer); err == nil {
		n.sockets[[2]string{string(id), peer}] = true
		n.Connected(id, peer, n.Stamp())
	}
}

func (n *simNode) tick() {
	n.Tick(Conditions{Draining: n.draining, Remember: time.Hour})
	maps.DeleteFunc(n.sockets, func(k [2]string, _ bool) bool {
		_, stays := n.Seated(room.ID(k[0]), k[1])
		return !stays
	})
}

// prove has a node take all that it does not hear for dead.
func (n *simNode) prove() {
	for i := range n.sim.nodes {
		for creation := range n.sim.starts + 1 {
			o := NodeOf(fmt.Sprint("n", i), creation)
			n.proven[o] = n.Lost(o)
		}
	}
}

func (s *sim) deliver(i int) {
	l := s.queue[i]
	s.queue = slices.Delete(s.queue, i, i+1)
	var m Message
	if err := json.Unmarshal(l.text, &m); err != nil {
		s.t.Fatal(err)
	}
	if slices.Contains(s.nodes, l.to) {
		l.to.Receive(l.from.self, m)
	}
}

func (s *sim) flush() {
	for n := 0; len(s.queue) > 0; n++ {
		if n > 100_000 {
			s.t.Fatal("messages go round for ever")
		}
		s.deliver(0)
	}
}

func (s *sim) run(seconds int) {
	for range seconds {
		s.flush()
		s.now = s.now.Add(time.Second)
		for _, n := range s.nodes {
			n.tick()
		}
	}
	s.flush()
}

// heal ends all splits, with what follows a new link.
func (s *sim) heal() {
	for _, n := range s.nodes {
		n.side = 0
	}
	for _, n := range s.nodes {
		n.prove()
		for _, id := range n.IDs() {
			n.Sync("", id)
		}
	}
}

// listener is what somebody believes who has heard events: a set of paths such as room/peer/track.
type listener map[string]bool

func (l listener) facts() []string { return slices.Sorted(maps.Keys(l)) }

// hear reports false for an event that cannot follow the earlier ones.
func (l listener) hear(e room.Event) bool {
	path := func(parts ...string) string { return strings.Join(append([]string{string(e.Room())}, parts...), "/") }
	add := func(needs, p string) bool {
		defer func() { l[p] = true }()
		return !l[p] && (needs == "" || l[needs])
	}
	remove := func(p string) bool {
		was := l[p]
		delete(l, p)
		delete(l, p+"/connected")
		return was && !slices.ContainsFunc(l.facts(), func(f string) bool { return strings.HasPrefix(f, p+"/") })
	}
	switch e := e.(type) {
	case room.RoomCreated:
		return add("", path())
	case room.RoomDeleted, room.RoomCrashed:
		return remove(path())
	case room.PeerAdded:
		return add(path(), path(e.Peer))
	case room.PeerDeleted:
		return remove(path(e.Peer))
	case room.PeerCrashed:
		return remove(path(e.Peer))
	case room.PeerConnected:
		return add(path(e.Peer), path(e.Peer, "connected"))
	case room.PeerDisconnected:
		return remove(path(e.Peer, "connected"))
	case room.TrackAdded:
		return add(path(e.Endpoint.Peer, "connected"), path(e.Endpoint.Peer, e.Track.ID))
	case room.TrackRemoved:
		return remove(path(e.Endpoint.Peer, e.Track.ID))
	}
	return l[path()]
}

// factsOf are those that a listener should have of rooms.
func factsOf(rooms []room.Room) (facts []string) {
	for _, r := range rooms {
		facts = append(facts, string(r.ID))
		for _, p := range r.Peers {
			path := string(r.ID) + "/" + p.ID
			if facts = append(facts, path); p.Status == room.Connected {
				facts = append(facts, path+"/connected")
			}
			for _, t := range p.Tracks {
				facts = append(facts, path+"/"+t.ID)
			}
		}
	}
	slices.Sort(facts)
	return facts
}
