package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/roomattr"
	"github.com/fjord-media/fjord/room"
)

// World is all that a Replica knows of, and does to, what is outside of it. No method may call the
// Replica.
type World interface {
	Now() time.Time
	// Heard are the other nodes whose heartbeats arrive. Rescan must follow a change, also of Dead.
	Heard() map[Node]Member
	// Dead reports whether a node has been declared dead. It may return after a long partition.
	Dead(Node) bool
	// Ended reports whether a node is certain never to return.
	Ended(Node) bool
	// Send keeps the order. After it has lost a message it delivers none until Connect is called again.
	Send(to Node, m Message)
	// Broadcast is Send to all other nodes.
	Broadcast(Message)
	Notify(Notification)
	// Changed says that the duties of this node in a room may be others now.
	Changed(room.ID)
	// TookOver says that this node has become the home in place of a lost one.
	TookOver(id room.ID, from Node)
	// Moved names the node that is to be a room's owner in the eyes of nodes without a replica.
	Moved(id room.ID, to Node)
	// Cordoned reports whether a node takes rooms over only after all others.
	Cordoned(Node) bool
}

// Member is what a node says about itself.
type Member struct {
	Hears    []Node
	Draining bool `json:",omitzero"`
	// Confirms says that the node confirms copies, reads batches and forwards for other nodes.
	// Release 1528153 does not.
	Confirms bool  `json:",omitzero"`
	Starting bool  `json:",omitzero"` // it does not have all rooms yet
	Stopping bool  `json:",omitzero"`
	Since    int64 `json:",omitzero"` // its Replica.Since; 0 up to release 915440e2
	// Resumes has the types of components that it continues under their ids; none up to release 915440e2.
	Resumes []string `json:",omitzero"`
	// HostTools says that it enforces Meeting and the marks of package admit. Release 915440e2 does not.
	HostTools bool `json:",omitzero"`
	// Closes says that it takes part in a LastStop. Release 24202af3 does not.
	Closes bool `json:",omitzero"`

	// The receiver measures the RTT without queues and with them. 0: unknown.
	RTT, ResponseTime time.Duration `json:"-"`
}

// Replica is one node's copy. Its methods are called one at a time.
type Replica struct {
	self  Node
	world World
	clock int64
	rooms map[room.ID]*state
	schedule
	tombstones
	disk    Disk // nil: none
	stored  storedTombstones
	since   int64     // see Since
	expired []room.ID // see TakeExpired

	streams    map[Node]*stream
	ticket     Ticket // the last one issued
	conditions Conditions
	commits    int       // counts this node's changes
	claimedAt  time.Time // when an orphaned room last got an owner, here or elsewhere
	unprobed   time.Time // of the first change that was broadcast since probedAt
	probedAt   time.Time // see probeLag
}

// state is a room: its records, and what only this node knows of it.
type state struct {
	Header
	peers      map[string]*peerState
	components Register[Components]
	meeting    Meeting
	attributes attributes
	slot

	seated      map[string]Presence  // this node's view of the peers whose media are here
	interrupted map[string]time.Time // since when, for those of them that are Interrupted
	touched     time.Time            // when a peer or the room last came, went or changed its owner
	orphaned    time.Time            // since when the owner is lost
	backoff     time.Duration        // see noteDistantClaim
	reclaimedAt time.Time            // when this node last kept the room against a node with components
	doubted     Node                 // the previous owner, while it is neither dead nor back
	absorbed    []Stamp              // lives that began in a network partition and merged into the present one
	unconfirmed Ticket               // of the last request, until another node confirms it
	resent      Ticket               // streams that began before it have had the whole room
	retained    int                  // tombstones that are kept for an absent node

	saved            saved
	restored         bool // it has come from this node's disk
	restoredAt       time.Time
	storedTombstones int
	encodedMeeting   []byte // nil after a change
}

type peerState struct {
	Peer
	since   time.Time // when it was last connected, disconnected, added or removed
	givenUp Stamp     // the connection that we have declared dead
	// interruptedAt is when this node learned of Presence.Interrupted.
	interruptedAt time.Time
	// awaited is the connection whose media node this node has seen dead since awaitedAt.
	awaited   Stamp
	awaitedAt time.Time
	heldUntil time.Time // see admit.Hold
	// restoredAt is the start of this node, for a peer that its disk has as connected.
	restoredAt time.Time
}

// New makes an empty one.
func New(self Node, world World) *Replica {
	return &Replica{
		self: self, world: world, rooms: map[room.ID]*state{}, streams: map[Node]*stream{},
		tombstones: tombstones{contact: map[Node]int64{}}, conditions: Conditions{Starting: true},
	}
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
		r.receiveReport(m)
	}
	if m.Update != nil {
		r.apply(from, *m.Update)
	}
	if m.Batch != nil {
		for _, u := range m.Batch.Rooms {
			r.apply(from, u)
		}
	}
	if st := r.streams[from]; st != nil {
		r.receiveOnStream(st, m)
	}
}

func (r *Replica) message(u Update) Message { return Message{Clock: r.clock, Update: &u} }

// commit makes a change of our own.
func (r *Replica) commit(h Header, peers ...Peer) { r.apply(r.self, Update{Header: h, Peers: peers}) }

// stateOf finds or adds one.
func (r *Replica) stateOf(id room.ID) *state {
	s := r.rooms[id]
	if s == nil {
		s = &state{Header: Header{ID: id}, peers: map[string]*peerState{}, seated: map[string]Presence{}}
		r.add(s)
	}
	return s
}

// apply merges records and passes on what is new.
//
// Invariant: a record that a node has reaches the home, and from there everybody, even if the
// node that wrote it dies halfway through its broadcast.
func (r *Replica) apply(from Node, u Update) {
	r.followClock()
	s := r.stateOf(u.ID)
	authored, refuted, outdated := from == r.self, false, false
	if authored {
		r.commits++
	} else {
		for i := range u.Peers {
			u.Peers[i].expand()
		}
		refuted, outdated = r.refute(s, &u), s.hasDeleted(u)
		refuted = r.reclaim(s, &u) || refuted
	}
	before := s.Header
	news, changed := r.merge(s, u, authored)
	if outdated {
		r.world.Send(from, r.message(s.whole()))
	}
	if !changed {
		return
	}
	r.save(s, news.peerIDs()...)
	home, moved := s.Home.Value, before.Home.Value != "" && before.Home != s.Home
	if moved {
		if !s.orphaned.IsZero() {
			r.claimedAt = r.world.Now()
		}
		news, s.orphaned = s.whole(), time.Time{}
		r.noteDistantClaim(s)
	}
	if authored || home == r.self || refuted {
		if r.unprobed.IsZero() {
			r.unprobed = r.world.Now()
		}
		r.world.Broadcast(r.message(news))
	} else {
		r.forward(from, news, from != home || moved)
	}
	r.reportMove(s, before, authored)
	r.wake(s, time.Time{})
	r.world.Changed(s.ID)
	if moved {
		r.repeatReports(s)
	}
}

// reportMove keeps nodes without a replica from reporting a room as crashed when its former owner
// exits. They accept a room's end only from its owner.
func (r *Replica) reportMove(s *state, before Header, authored bool) {
	was, is := before.Home.Value, s.Home.Value
	switch {
	case !before.visible():
	case s.visible() && was != is && (was == r.self || is == r.self):
		r.world.Moved(s.ID, is)
	case !s.visible() && authored && is != r.self:
		r.world.Moved(s.ID, r.self)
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
		s.tellEnd(r.notifier(s, audience(authored || wasHome && u.deletesUnknown(), wasHome)), after.Deleted.Value && after.over(before.Life.At))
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
		if known := s.peers[p.ID]; known != nil && (known.retracts(p, r.self) || wasHome && p.deletesUnknown()) && goesOn {
			tellPeerChange = r.notifier(s, audience(true, isHome))
		}
		if s.mergePeer(p, now, tellPeerChange) {
			news.Peers, changed = append(news.Peers, s.peers[p.ID].Peer), true
		}
	}
	news.Meeting = s.mergeMeeting(u.Meeting, now.UnixMicro())
	changed = changed || !news.Meeting.State.IsZero()
	if len(u.Attributes) > 0 || before.Deleted != after.Deleted {
		news.Attributes = s.attributes.merge(&after, u.Attributes)
		changed = changed || len(news.Attributes) > 0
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
		if p.since = now; roomattr.RestartsTimeout(s.attributes.values, p.Identity.Value, !before.connected() && !p.visible()) {
			s.touched = now
		}
		p.heldUntil = time.Time{}
	}
	if p.Presence.Interrupted && !before.Presence.Interrupted {
		p.interruptedAt = now
	}
	tellPeer(tell, s.ID, before, p.Peer)
	return true
}

func (s *state) whole() Update {
	u := Update{Header: s.Header, Components: s.components, Meeting: s.meeting, Attributes: s.attributes.records}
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
