package replica

import (
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// Get reads a room. room.ErrNotFound.
func (r *Replica) Get(id room.ID) (room.Room, error) {
	s, err := r.find(id)
	if err != nil {
		return room.Room{}, err
	}
	return s.Snapshot(), nil
}

// GetAttending is Get with only the peers of room.WithAttendingPeers.
func (r *Replica) GetAttending(id room.ID, also []string) (room.Room, error) {
	s, err := r.find(id)
	if err != nil {
		return room.Room{}, err
	}
	return s.AttendingSnapshot(also), nil
}

// GetNamed is Get with only the peers of room.WithPeerNamed.
func (r *Replica) GetNamed(id room.ID, name string) (room.Room, error) {
	s, err := r.find(id)
	if err != nil {
		return room.Room{}, err
	}
	return s.NamedSnapshot(name), nil
}

// Away is that of roomrecord.Record, and empty for a room that does not exist.
func (r *Replica) Away(id room.ID, name string) []admit.Absentee {
	s, err := r.find(id)
	if err != nil {
		return nil
	}
	return s.Passes().Away(name, r.world.Now())
}

// Owned lists the rooms that this node owns.
func (r *Replica) Owned(of project.ID) []room.ID {
	return r.Select(of, func(_ room.ID, owner Node) bool { return owner == r.self })
}

// Select lists the matching rooms of a project. "" stands for all rooms.
func (r *Replica) Select(of project.ID, want func(id room.ID, owner Node) bool) (ids []room.ID) {
	rooms := slices.Values(r.order)
	if of != "" {
		rooms = maps.Values(r.byProject.Of(of))
	}

	for s := range rooms {
		if s.Visible() && want(s.ID, s.Home.Value) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Empty reports whether the replica holds neither rooms nor tombstones.
func (r *Replica) Empty() bool { return len(r.rooms)+len(r.Tombstones.ended.tombstones) == 0 }

// Home is the home of a room; false when there is no such room.
func (r *Replica) Home(id room.ID) (Node, bool) {
	s, err := r.find(id)
	if err != nil {
		return "", false
	}
	return s.Home.Value, true
}

// Peer finds a peer. room.ErrNotFound, room.ErrPeerNotFound.
func (r *Replica) Peer(id room.ID, peer string) (Peer, error) {
	s, err := r.find(id)
	if err != nil {
		return Peer{}, err
	}
	return s.Peer(peer)
}

// Nodes are those that take part in the media of a room: its home and its seats, sorted.
func (r *Replica) Nodes(id room.ID) []Node {
	s := r.rooms[id]
	if s == nil {
		return nil
	}
	nodes := s.MediaNodes()
	nodes[s.Home.Value]++
	for _, n := range r.componentNodes(s) {
		nodes[n]++
	}
	for _, p := range s.ConnectedPeers() {
		if p.Presence.Target != "" {
			nodes[p.Presence.Target]++
		}
	}
	return slices.Sorted(maps.Keys(nodes))
}

// ConnectedPeers are the peers of a room that count as connected, by the records or on this node.
// It omits WHIP and WHEP peers whose session has ended.
func (r *Replica) ConnectedPeers(id room.ID) map[string]bool {
	s := r.rooms[id]
	if s == nil {
		return map[string]bool{}
	}
	peers := make(map[string]bool, len(s.ConnectedPeers()))
	add := func(p *roomrecord.PeerState) {
		// A WHIP encoder may never retry, and its video would stay frozen.
		if !p.Presence.Interrupted || p.Presence.Signaling != room.SignalingHTTP {
			peers[p.ID] = true
		}
	}
	for _, p := range s.ConnectedPeers() {
		add(p)
	}
	for peer, own := range s.seated {
		if p := s.Entry(peer); own.Connected && p != nil && p.Visible() && !p.Connected() {
			add(p)
		}
	}
	return peers
}

// Duties are what this node has to run of a room.
type Duties struct {
	Config     room.Config
	Attributes map[string]string
	Life       Stamp
	Lives      []int64 // see Record.Lives
	Deleted    Stamp   // what runs of a life up to this one has to end
	Home       bool
	HandedOver bool // the node with the components has given this one the room
	InUse      bool // it has connected peers or components
	Components Components

	Purged    bool // a timeout has ended the room, which leaves Deleted and Components as they were
	Refutable bool // the room may continue on the other side of a network partition
}

// Duties are zero for a room that is not known.
func (r *Replica) Duties(id room.ID) Duties {
	s := r.rooms[id]
	if s == nil {
		return Duties{}
	}
	d := Duties{Config: s.Config(), Attributes: s.Attributes(), Life: s.Life.At, Deleted: s.Deleted.At, Home: s.Visible() && s.Home.Value == r.self, Components: s.Running()}
	d.Lives = s.Lives()
	d.HandedOver, d.InUse = s.Home.At.Node == d.Components.Node, s.InUse()
	d.Purged = s.Purged.Value && !s.Over(s.Life.At)
	d.Refutable = d.Purged && s.hasLostPeer(r.world.Ended)
	return d
}

// componentWeight makes a node with components outweigh any number of peers, which can reconnect.
const componentWeight = 1 << 20

// Weights has the nodes that carry media of a room, with the cost of moving that media elsewhere.
func (r *Replica) Weights(id room.ID) map[Node]int {
	weights := map[Node]int{}
	s := r.rooms[id]
	if s == nil {
		return weights
	}
	for _, p := range s.ConnectedPeers() {
		if !p.Presence.Interrupted {
			weights[p.Presence.Seat]++
		}
	}
	if c := s.Running(); len(c.List) > 0 {
		weights[c.Node] += componentWeight
	}
	return weights
}
