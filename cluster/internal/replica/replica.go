package replica

import (
	"time"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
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
	Log(room.ID, roomrecord.Line)
	// Changed says that the duties of this node in a room may be others now.
	Changed(room.ID)
	// TookOver says that this node has become the home in place of a lost one.
	TookOver(id room.ID, from Node)
	// Moved names the node that is to be a room's owner in the eyes of nodes without a replica.
	Moved(id room.ID, to Node)
	// Cordoned reports whether a node takes rooms over only after all others.
	Cordoned(Node) bool
	// Site has the Region, RTT and Resources of a node; of a lost one, only the Region.
	Site(Node) placement.Node
}

// Member is what a node says about itself.
type Member struct {
	Hears    []Node
	Draining bool  `json:",omitzero"`
	Starting bool  `json:",omitzero"` // it does not have all rooms yet
	Stopping bool  `json:",omitzero"`
	Since    int64 `json:",omitzero"` // its Replica.Since
	// Resumes has the types of components that it continues under their ids.
	Resumes []string `json:",omitzero"`
	// Unwritable says that it cannot write its state file, and InMemory that it has none.
	Unwritable bool `json:",omitzero"`
	InMemory   bool `json:",omitzero"`

	// The receiver measures the RTT without queues and with them. 0: unknown.
	RTT, ResponseTime time.Duration `json:"-"`
}

// Replica is one node's copy. Its methods are called one at a time.
type Replica struct {
	*shared
	Streams    *Streams
	Tombstones *Tombstones

	since     int64     // see Since
	expired   []room.ID // see TakeExpired
	commits   int       // counts this node's changes
	claimedAt time.Time // when an orphaned room last got an owner, here or elsewhere
}

// state is a room's record, with what the exchange between nodes needs.
type state struct {
	roomrecord.Record
	slot

	seated      map[string]Presence  // this node's view of the peers whose media are here
	interrupted map[string]time.Time // since when, for those of them that are Interrupted
	orphaned    time.Time            // since when the owner is lost
	backoff     time.Duration        // see noteDistantClaim
	reclaimedAt time.Time            // when this node last kept the room against a node with components
	doubted     Node                 // the previous owner, while it is neither dead nor back
	unconfirmed Ticket               // of the last request, until another node confirms it
	resent      Ticket               // streams that began before it have had the whole room
	retained    int                  // tombstones that are kept for an absent node

	forgotAt         time.Time
	restored         bool // it has come from this node's disk
	restoredAt       time.Time
	storedTombstones int
}

// New makes an empty one.
func New(self Node, world World) *Replica {
	c := &shared{self: self, clock: roomrecord.Clock{Node: self}, world: world, rooms: map[room.ID]*state{}, conditions: Conditions{Starting: true}}
	r := &Replica{shared: c}
	r.Streams = &Streams{shared: c, byNode: map[Node]*stream{}, nodesOf: r.Nodes, empty: r.Empty}
	r.Tombstones = &Tombstones{shared: c, contact: map[Node]int64{}, change: r.change, connected: r.Streams.connected, inSync: r.Streams.inSync}
	r.Streams.tombstones = r.Tombstones
	return r
}

// Stamp reads the clock.
func (r *Replica) Stamp() Stamp {
	return r.clock.Stamp(r.world.Now())
}

func write[T any](r *Replica, value T) roomrecord.Register[T] {
	return roomrecord.Register[T]{At: r.Stamp(), Value: value}
}

// Receive takes a message of another replica.
func (r *Replica) Receive(from Node, m Message) {
	r.clock.Witness(m.Clock)
	if m.Report != nil {
		_ = run.Item("report of", from.Name(), func() { r.receiveReport(m) })
	}
	if m.Update != nil {
		_ = run.Item("room", string(m.Update.ID), func() { r.apply(from, *m.Update) })
	}
	if m.Batch != nil {
		for _, u := range m.Batch.Rooms {
			_ = run.Item("room", string(u.ID), func() { r.apply(from, u) })
		}
	}
	if st := r.Streams.byNode[from]; st != nil {
		r.Streams.receiveOnStream(st, m)
	}
}

// stateOf finds or adds one.
func (r *Replica) stateOf(id room.ID) *state {
	s := r.rooms[id]
	if s == nil {
		s = &state{ID: id, seated: map[string]Presence{}}
		r.add(s)
		r.Tombstones.unpack(s)
	}
	return s
}

func (r *Replica) find(id room.ID) (*state, error) {
	if s := r.rooms[id]; s != nil && s.Visible() {
		return s, nil
	}
	return nil, room.ErrNotFound
}
