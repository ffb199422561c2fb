package replica

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/room"
)

// Raw is metadata as records keep them.
func Raw(metadata any) json.RawMessage {
	text, _ := json.Marshal(metadata) // they came as JSON
	return text
}

func value(metadata json.RawMessage) any {
	if len(metadata) == 0 || string(metadata) == "null" {
		return nil
	}
	return metadata
}

// TrackOf is a track as records keep it.
func TrackOf(t room.Track, source string) Track {
	return Track{ID: t.ID, Type: t.Type, MutedBy: t.MutedBy, Source: source, Metadata: Raw(t.Metadata)}
}

func (t Track) snapshot() room.Track {
	return room.Track{ID: t.ID, Type: t.Type, MutedBy: t.MutedBy, Metadata: value(t.Metadata)}
}

func snapshots(tracks []Track) (list []room.Track) {
	for _, t := range tracks {
		list = append(list, t.snapshot())
	}
	return list
}

func (p *Peer) snapshot() room.Peer {
	s := room.Peer{ID: p.ID, Type: room.PeerType(p.Identity.Value), Status: room.Disconnected, Metadata: value(p.Presence.Metadata), Permissions: p.Permissions.Value, Identity: p.identity()}
	s.Subscriptions = p.subscriptions()
	s.Waiting = p.Marked(admit.MarkWaiting)
	if p.Presence.Connected {
		s.Status, s.Node, s.Tracks = room.Connected, p.Presence.Seat.Name(), snapshots(p.Presence.Tracks)
		s.Signaling = p.Presence.Signaling
	}
	return s
}

func (s *state) snapshot() room.Room {
	r := room.Room{ID: s.ID, Config: s.config(), Meeting: s.meeting.State, Attributes: s.attributes.values}
	for _, p := range s.sorted() {
		if p.visible() {
			r.Peers = append(r.Peers, p.snapshot())
		}
	}
	for _, c := range s.running().List {
		r.Components = append(r.Components, room.Component{ID: c.ID, Type: c.Config.Type, Properties: c.Properties, Tracks: snapshots(c.Tracks)})
	}
	return r
}

// Get reads a room. room.ErrNotFound.
func (r *Replica) Get(id room.ID) (room.Room, error) {
	s, err := r.find(id)
	if err != nil {
		return room.Room{}, err
	}
	return s.snapshot(), nil
}

// Owned lists the rooms that this node owns.
func (r *Replica) Owned() []room.ID {
	return r.Select(func(_ room.ID, owner Node) bool { return owner == r.self })
}

// Select lists the matching rooms.
func (r *Replica) Select(want func(id room.ID, owner Node) bool) (ids []room.ID) {
	for _, s := range r.order {
		if s.visible() && want(s.ID, s.Home.Value) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Empty reports whether the replica holds neither rooms nor tombstones.
func (r *Replica) Empty() bool { return len(r.rooms) == 0 }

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
	s, p, err := r.findPeer(id, peer)
	if err == nil && p.Presence.Generation == (Stamp{}) { // a restart of all nodes may have ended its connection
		p.DisconnectedAt = max(p.DisconnectedAt, s.peers[peer].restoredAt.UnixMilli())
	}
	return p, err
}

// Nodes are those that take part in the media of a room: its home and its seats, sorted.
func (r *Replica) Nodes(id room.ID) []Node {
	s := r.rooms[id]
	if s == nil {
		return nil
	}
	nodes := s.seats()
	nodes[s.Home.Value]++
	for _, n := range r.componentNodes(s) {
		nodes[n]++
	}
	for _, p := range s.peers {
		if p.connected() && p.Presence.Target != "" {
			nodes[p.Presence.Target]++
		}
	}
	return slices.Sorted(maps.Keys(nodes))
}

// ConnectedPeers are the peers of a room that count as connected, by the records or on this node.
// It omits WHIP and WHEP peers whose session has ended.
func (r *Replica) ConnectedPeers(id room.ID) map[string]bool {
	peers := map[string]bool{}
	if s := r.rooms[id]; s != nil {
		for _, p := range s.peers {
			if p.Presence.Interrupted && p.Presence.Signaling == room.SignalingHTTP {
				continue // a WHIP encoder may never retry, and its video would stay frozen
			}
			if p.connected() || p.visible() && s.seated[p.ID].Connected {
				peers[p.ID] = true
			}
		}
	}
	return peers
}

// TrackSnapshots are the tracks as rooms show them.
func (p Presence) TrackSnapshots() []room.Track { return snapshots(p.Tracks) }

// Duties are what this node has to run of a room.
type Duties struct {
	Config     room.Config
	Attributes map[string]string
	Life       Stamp
	Deleted    Stamp // what runs of a life up to this one has to end
	Home       bool
	HandedOver bool // the node with the components has given this one the room
	InUse      bool // it has connected peers or components
	Components Components
}

// Duties are zero for a room that is not known.
func (r *Replica) Duties(id room.ID) Duties {
	s := r.rooms[id]
	if s == nil {
		return Duties{}
	}
	d := Duties{Config: s.config(), Attributes: s.attributes.values, Life: s.Life.At, Deleted: s.Deleted.At, Home: s.visible() && s.Home.Value == r.self, Components: s.running()}
	d.HandedOver, d.InUse = s.Home.At.Node == d.Components.Node, len(d.Components.List) > 0
	for _, p := range s.peers {
		if d.InUse = d.InUse || p.connected(); d.InUse {
			break
		}
	}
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
	for _, p := range s.peers {
		if p.connected() && !p.Presence.Interrupted {
			weights[p.Presence.Seat]++
		}
	}
	if c := s.running(); len(c.List) > 0 {
		weights[c.Node] += componentWeight
	}
	return weights
}
