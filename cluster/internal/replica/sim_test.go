package replica

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// sim is a cluster whose messages, clocks and faults are in the hands of a test. Each connection
// keeps its order, as TCP does.
type sim struct {
	t       *testing.T
	now     time.Time
	nodes   []*simNode
	queue   []letter
	starts  uint32
	outside []string // what webhooks and nodes without a replica get

	links   map[link]bool // connected
	cut     map[link]bool // no connection is possible
	stalled map[link]bool // messages wait, in this direction only

	cordoned Node

	expectsPanic bool

	claims    int
	claimTime time.Duration // how long each takes
	copied    map[link]int  // rooms in batches
}

type link struct{ from, to *simNode }

type letter struct {
	link
	text []byte
}

type simNode struct {
	*Replica
	sim      *sim
	side     int // nodes hear those of their side
	skew     time.Duration
	rtt      time.Duration // from every other node
	draining bool
	starting bool
	ticked   bool
	view     map[Node]Member
	proven   map[Node]bool
	latest   map[string]Node    // the last run of each name that it has connected to
	sockets  map[[2]string]bool // by room and peer
	exited   bool               // it has said goodbye
	heard    listener
	metrics  listener
	events   []room.Event // as its listeners have heard them
}

// eachSeed runs a parallel subtest for each seed, so that -run can repeat one.
func eachSeed(t *testing.T, seeds uint64, test func(t *testing.T, seed uint64)) {
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			test(t, seed)
		})
	}
}

func newSim(t *testing.T, n int) *sim {
	s := &sim{
		t: t, now: time.Unix(1e9, 0), nodes: make([]*simNode, n),
		links: map[link]bool{}, cut: map[link]bool{}, stalled: map[link]bool{}, copied: map[link]int{},
	}
	for i := range n {
		s.start(i)
	}
	s.flush()
	return s
}

// start starts a node, in place of the one that is there.
func (s *sim) start(i int) *simNode {
	s.starts++
	n := &simNode{sim: s, proven: map[Node]bool{}, sockets: map[[2]string]bool{}, heard: listener{}, metrics: listener{}}
	n.Replica = New(roomrecord.NodeOf(fmt.Sprint("n", i), s.starts), n)
	n.latest, s.nodes[i] = map[string]Node{n.self.Name(): n.self}, n
	return n
}

func (n *simNode) Now() time.Time { return n.sim.now.Add(n.skew) }

func (*simNode) Site(Node) placement.Node { return placement.Node{} }

func (n *simNode) Dead(o Node) bool { return n.proven[o] || n.Ended(o) }

func (n *simNode) Ended(o Node) bool {
	if slices.ContainsFunc(n.sim.nodes, func(x *simNode) bool { return x != nil && x.exited && x.self == o }) {
		return true
	}
	return n.latest[o.Name()] != "" && n.latest[o.Name()] != o && n.Lost(o)
}

func (n *simNode) Changed(room.ID) {}

func (n *simNode) Moved(room.ID, Node) {}

func (n *simNode) Cordoned(o Node) bool { return o == n.sim.cordoned }

func (n *simNode) Heard() map[Node]Member { return n.view }

func (n *simNode) TookOver(room.ID, Node) {
	n.sim.claims++
	n.sim.now = n.sim.now.Add(n.sim.claimTime)
}

func (n *simNode) Hosted() (rooms []room.Room) {
	for _, id := range n.Owned("") {
		r, _ := n.Get(id)
		rooms = append(rooms, r)
	}
	return rooms
}

func (s *sim) reaches(a, b *simNode) bool {
	return a != b && a.side == b.side && !s.cut[link{a, b}] && !s.cut[link{b, a}] && slices.Contains(s.nodes, a) && slices.Contains(s.nodes, b)
}

// disconnect loses the messages in flight. relink connects the nodes again if it can.
func (s *sim) disconnect(a, b *simNode) {
	s.queue = slices.DeleteFunc(s.queue, func(l letter) bool { return l.link == link{a, b} || l.link == link{b, a} })
	delete(s.links, link{a, b})
	delete(s.links, link{b, a})
	a.Streams.Disconnect(b.self)
	b.Streams.Disconnect(a.self)
}

// relink brings connections and heartbeats in line with the faults.
func (s *sim) relink() {
	for l := range s.links {
		if !s.reaches(l.from, l.to) {
			s.disconnect(l.from, l.to)
		}
	}
	hears := func(n *simNode) []*simNode {
		return slices.DeleteFunc(slices.Clone(s.nodes), func(o *simNode) bool { return !s.reaches(o, n) || s.stalled[link{o, n}] })
	}
	var fresh []link
	for _, n := range s.nodes {
		view := map[Node]Member{}
		for _, o := range hears(n) {
			m := Member{Draining: o.draining, Starting: o.starting, Since: o.Since(), RTT: o.rtt, ResponseTime: o.rtt}
			for _, third := range hears(o) {
				m.Hears = append(m.Hears, third.self)
			}
			view[o.self] = m
		}
		if !reflect.DeepEqual(view, n.view) {
			n.view = view
			n.Rescan()
		}
		for _, o := range s.nodes {
			if l := (link{n, o}); s.reaches(n, o) && !s.links[l] {
				s.links[l], n.latest[o.self.Name()], fresh = true, o.self, append(fresh, l)
			}
		}
	}
	for _, l := range fresh {
		l.from.Streams.Connect(l.to.self, l.from.starting || l.to.starting)
	}
}

func (n *simNode) Broadcast(m Message) { n.Send("", m) }

func (n *simNode) Send(to Node, m Message) {
	text, err := json.Marshal(m)
	if err != nil {
		n.sim.t.Fatal(err)
	}
	for _, o := range n.sim.nodes {
		if l := (link{n, o}); n.sim.links[l] && (to == "" || to == o.self) {
			n.sim.queue = append(n.sim.queue, letter{l, text})
		}
	}
}

func (n *simNode) Notify(x Notification) {
	for to, l := range map[roomrecord.Audience]listener{roomrecord.Listeners: n.heard, roomrecord.Metrics: n.metrics} {
		if x.To&to != 0 && !l.hear(x.Event) {
			n.sim.t.Fatalf("%s, audience %d: %#v is illegal after %v", n.self, to, x.Event, l.facts())
		}
	}
	if x.To&roomrecord.Listeners != 0 {
		n.events = append(n.events, x.Event)
	}
	if x.To&roomrecord.Outside != 0 {
		n.sim.outside = append(n.sim.outside, strings.TrimPrefix(fmt.Sprintf("%T", x.Event), "room."))
	}
}

func (n *simNode) connect(id room.ID, peer string) {
	if _, err := n.Peer(id, peer); err == nil {
		n.sockets[[2]string{string(id), peer}] = true
		n.Connected(id, peer, n.Stamp(), room.SignalingWebSocket, false, false)
	}
}

func (n *simNode) tick() {
	n.ticked = true
	n.sim.relink()
	for n.Tick(Conditions{Draining: n.draining, Starting: n.starting}) {
	}
	maps.DeleteFunc(n.sockets, func(k [2]string, _ bool) bool {
		_, stays := n.Seated(room.ID(k[0]), k[1])
		return !stays
	})
}

// prove has a node take all that it does not hear for dead.
func (n *simNode) prove() {
	n.sim.relink()
	n.Rescan()
	for i := range n.sim.nodes {
		for creation := range n.sim.starts + 1 {
			o := roomrecord.NodeOf(fmt.Sprint("n", i), creation)
			n.proven[o] = n.Lost(o)
		}
	}
}

// deliver delivers the next message on the connection of message i, unless that is stalled.
func (s *sim) deliver(i int) {
	on := s.queue[i].link
	if s.stalled[on] {
		return
	}
	i = slices.IndexFunc(s.queue, func(l letter) bool { return l.link == on })
	var m Message
	if err := json.Unmarshal(s.queue[i].text, &m); err != nil {
		s.t.Fatal(err)
	}
	if s.queue = slices.Delete(s.queue, i, i+1); m.Batch != nil {
		s.copied[on] += len(m.Batch.Rooms)
	}
	on.to.Receive(on.from.self, m)
}

func (s *sim) flush() {
	s.relink()
	for n := 0; ; n++ {
		i := slices.IndexFunc(s.queue, func(l letter) bool { return !s.stalled[l.link] })
		if i < 0 {
			return
		}
		if n > 100_000 {
			s.t.Fatal("messages circle forever")
		}
		s.deliver(i)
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

// heal ends all faults of the network.
func (s *sim) heal() {
	clear(s.cut)
	clear(s.stalled)
	for _, n := range s.nodes {
		n.side = 0
	}
	for _, n := range s.nodes {
		n.prove()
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

func (n *simNode) Log(_ room.ID, line roomrecord.Line) {
	if line.Level >= slog.LevelError && !n.sim.expectsPanic {
		n.sim.t.Error(line.Text)
	}
}
