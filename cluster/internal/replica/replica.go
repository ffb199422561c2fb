package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/room"
)

// World is all that a Replica knows of, and does to, what is outside of it. No method may call the
// Replica.
type World interface {
	Now() time.Time
	// Heard are the other nodes that have shown signs of life lately.
	Heard() map[Node]Member
	// Dead reports whether there is proof of a node's end. After a long split it may come back.
	Dead(Node) bool
	// Send may lose messages. Then Sync has to follow for all rooms.
	Send(to Node, m Message)
	// Broadcast is Send to all other nodes.
	Broadcast(Message)
	Notify(Notification)
	// Changed says that the duties of this node in a room may be others now.
	Changed(room.ID)
	// TookOver says that this node has become the home in place of a lost one.
	TookOver(id room.ID, from Node)
	// Cordoned reports whether a node takes rooms over only after all others.
	Cordoned(Node) bool
}

// Member is what a node says about itself.
type Member struct {
	Hears    []Node
	Draining bool `json:",omitzero"`
}

// Replica is one node's copy. Its methods are called one at a time.
type Replica struct {
	self  Node
	world World
	clock int64
	rooms map[room.ID]*state

	claimedAt time.Time // when an orphaned room last got a home, here or elsewhere
}

// state is a room: its records, and what only this node knows of it.
type state struct {
	Header
	peers      map[string]*peerState
	components Register[Components]

	seated   map[string]Presence // our own word on the peers whose seat is here
	touched  time.Time           // when a peer or the room last came, went or changed its home
	orphaned time.Time           // since when nobody hears the home
	doubted  Node                // the home before us, while it is neither dead nor back
	held     []Notification      // for the Outside, until then
	absorbed []Stamp             // lives that began in a network partition and merged into the present one
}

type peerState struct {
	Peer
	since   time.Time // when it was last connected, disconnected, added or removed
	givenUp Stamp     // the connection that we have declared dead
}

// New makes an empty one.
func New(self Node, world World) *Replica {
	return &Replica{self: self, world: world, rooms: map[room.ID]*state{}}
}

// Stamp reads the clock.
func (r *Replica) Stamp() Stamp {
	r.clock = max(r.clock+1, r.world.Now().UnixMicro())
	return Stamp{r.clock, r.self}
}

func write[T any](r *Replica, value T) Register[T] { return Register[T]{r.Stamp(), value} }

// Receive takes a message of another replica.
func (r *Replica) Receive(from Node, m Message) {
	r.clock = max(r.clock, m.Clock)
	if m.Report != nil {
		r.takeReport(*m.Report)
	}
	if m.Update != nil {
		r.apply(from, *m.Update)
	}
}

// Sync sends all records of a room to a node that may have missed some.
func (r *Replica) Sync(to Node, id room.ID) {
	if s := r.rooms[id]; s != nil {
		r.world.Send(to, r.message(s.whole()))
	}
}

func (r *Replica) message(u Update) Message { return Message{Clock: r.clock, Update: &u} }

// commit makes a change of our own.
func (r *Replica) commit(h Header, peers ...Peer) { r.apply(r.self, Update{Header: h, Peers: peers}) }

// apply merges records and passes on what is new.
//
// Invariant: a record that a node has reaches the home, and from there everybody, even if the
// node that wrote it dies halfway through its broadcast.
func (r *Replica) apply(from Node, u Update) {
	s := r.rooms[u.ID]
	if s == nil {
		s = &state{Header: Header{ID: u.ID}, peers: map[string]*peerState{}, seated: map[string]Presence{}}
		r.rooms[u.ID] = s
	}
	formerHome, refuted := s.Home, from != r.self && r.refute(s, &u)
	news, changed := r.merge(s, u, from == r.self)
	if !changed {
		return
	}
	home, moved := s.Home.Value, formerHome.Value != "" && formerHome != s.Home
	if moved {
		if !s.orphaned.IsZero() {
			r.claimedAt = r.world.Now()
		}
		news, s.orphaned = s.whole(), time.Time{}
	}
	switch {
	case from == r.self || home == r.self || refuted:
		r.world.Broadcast(r.message(news))
	case from != home || moved:
		r.world.Send(home, r.message(news))
	}
	r.world.Changed(s.ID)
	if moved {
		r.repeatReports(s)
	}
}

// merge takes records in, notifies of what they change, and returns those that were new.
func (r *Replica) merge(s *state, u Update, authored bool) (news Update, changed bool) {
	now, before, after := r.world.Now(), s.Header, s.Header
	if changed = after.merge(u.Header); changed {
		s.touched = now
	}
	goesOn := before.visible() && after.visible() && !after.over(before.Life.At)
	wasHome, isHome := before.Home.Value == r.self, after.Home.Value == r.self
	switch {
	case before.visible() && !goesOn:
		s.tellEnd(r.notifier(s, audience(authored, wasHome)), after.Deleted.Value && after.over(before.Life.At))
	case goesOn && wasHome && !isHome:
		s.tellEnd(r.notifier(s, Metrics), false)
	case goesOn && !wasHome && isHome:
		s.tellStart(r.notifier(s, Metrics))
		for _, p := range s.peers {
			p.since = now // timers start anew
		}
	}

	components := s.running()
	s.Header, news.Header = after, after
	s.absorb(before.Life.At, u.Life.At)
	tellChange := r.notifier(s, audience(authored, isHome))
	if !goesOn {
		tellChange = func(room.Event) {}
	}
	if before.Deleted != after.Deleted {
		s.dropEndedLives(tellChange)
	}
	for _, p := range u.Peers {
		tellPeerChange := tellChange
		if known := s.peers[p.ID]; known != nil && known.retracts(p, r.self) && goesOn {
			tellPeerChange = r.notifier(s, audience(true, isHome))
		}
		if s.mergePeer(p, now, tellPeerChange) {
			news.Peers, changed = append(news.Peers, s.peers[p.ID].Peer), true
		}
	}
	if s.components.merge(u.Components) {
		news.Components, changed = s.components, true
	}
	tellComponents(tellChange, s.ID, components, s.running())
	if after.visible() && !goesOn {
		retracted := before.Purged.Value && before.Purged.At.Node == r.self && before.Life.At == after.Life.At
		s.tellStart(r.notifier(s, audience(authored || retracted, isHome)))
	}
	return news, changed
}

func (s *state) dropEndedLives(tell func(room.Event)) {
	for _, p := range s.sorted() {
		if s.over(p.Life) {
			tellPeer(tell, s.ID, p.Peer, Peer{})
			delete(s.peers, p.ID)
		}
	}
}

func (s *state) mergePeer(in Peer, now time.Time, tell func(room.Event)) bool {
	var before Peer
	p := s.peers[in.ID]
	switch {
	case s.over(in.Life):
		return false
	case p == nil:
		p = &peerState{Peer: in, since: now}
		s.peers[in.ID] = p
	default:
		if before = p.Peer; !p.merge(in) {
			return false
		}
	}
	if before.visible() != p.visible() || before.connected() != p.connected() {
		p.since, s.touched = now, now
	}
	tellPeer(tell, s.ID, before, p.Peer)
	return true
}

func (s *state) whole() Update {
	u := Update{Header: s.Header, Components: s.components}
	for _, p := range s.sorted() {
		u.Peers = append(u.Peers, p.Peer)
	}
	return u
}

// sorted are the peers, the oldest first.
func (s *state) sorted() []*peerState {
	return slices.SortedFunc(maps.Values(s.peers), func(a, b *peerState) int { return a.Added.Compare(b.Added) })
}

// running are the components of the present life.
func (s *state) running() Components {
	if s.over(s.components.Value.Life) {
		return Components{}
	}
	return s.components.Value
}

// seats counts the connected peers by node.
func (s *state) seats() map[Node]int {
	seats := map[Node]int{}
	for _, p := range s.peers {
		if p.connected() {
			seats[p.Presence.Seat]++
		}
	}
	return seats
}

func (r *Replica) find(id room.ID) (*state, error) {
	if s := r.rooms[id]; s != nil && s.visible() {
		return s, nil
	}
	return nil, room.ErrNotFound
}

func (r *Replica) findPeer(id room.ID, peer string) (*state, Peer, error) {
	s, err := r.find(id)
	if err != nil {
		return nil, Peer{}, err
	}
	if p := s.peers[peer]; p != nil && p.visible() {
		return s, p.Peer, nil
	}
	return nil, Peer{}, room.ErrPeerNotFound
}
