package placement

import (
	"sync"

	"github.com/fjord-media/fjord/internal/room"
)

// Forwarded tracks show a room or a peer only once media flow, which may be an hour after a node was
// chosen for it. So each counts as some tracks from the start.
const (
	roomTracks = 4 // two peers with audio and video
	// PeerTracks is the expected load of a peer.
	PeerTracks = 2
)

// Peers counts the peers of this node's rooms that are connected or have yet to connect. The zero
// value is ready.
type Peers struct {
	mu     sync.Mutex
	byRoom map[room.ID]map[string]struct{}
	count  int
}

// Note takes an event of a room of this node.
func (p *Peers) Note(event room.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	id := event.Room()
	before := len(p.byRoom[id])
	switch e := event.(type) {
	case room.PeerAdded:
		p.add(id, e.Peer)
	case room.PeerConnected:
		p.add(id, e.Peer)
	case room.PeerDisconnected:
		delete(p.byRoom[id], e.Peer)
	case room.PeerDeleted:
		delete(p.byRoom[id], e.Peer)
	case room.PeerCrashed:
		delete(p.byRoom[id], e.Peer)
	case room.RoomDeleted, room.RoomCrashed:
		delete(p.byRoom, id)
	}
	p.count += len(p.byRoom[id]) - before
}

func (p *Peers) add(id room.ID, peer string) {
	if p.byRoom == nil {
		p.byRoom = map[room.ID]map[string]struct{}{}
	}
	if p.byRoom[id] == nil {
		p.byRoom[id] = map[string]struct{}{}
	}
	p.byRoom[id][peer] = struct{}{}
}

// Count is their number.
func (p *Peers) Count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.count
}

// peersPerRoom is the mean among the members that report their peers.
func peersPerRoom(loads []Load) float64 {
	peers, rooms := 0, 0
	for _, l := range loads {
		if l.Peers != nil {
			peers += *l.Peers
			rooms += l.Usage.Rooms
		}
	}
	return float64(peers) / float64(max(rooms, 1))
}

// expectedTracks assumes the mean number of peers for a member that reports none. Otherwise Fishjam
// nodes would look emptier than they are.
func (l Load) expectedTracks(peersPerRoom float64) int {
	peers := int(peersPerRoom * float64(l.Usage.Rooms))
	if l.Peers != nil {
		peers = *l.Peers
	}
	return roomTracks*l.rooms(false) + PeerTracks*peers
}
