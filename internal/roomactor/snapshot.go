package roomactor

import (
	"context"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/room"
)

// snapshot is a room at one moment. It shares each peer with the state, and copies them into a Room
// only when a caller reads them: in a large room, most snapshots are replaced unread.
type snapshot struct {
	header room.Room // without Peers
	peers  shownPeers
	copies *peerCopies
	// attendingCopies serve all reads of this snapshot that name no further peer.
	attendingCopies peerCopies
}

// view has the peers that a context asks for.
func (s *snapshot) view(ctx context.Context) room.Room {
	if name, only := room.PeerNamed(ctx); only {
		return s.named(name)
	}
	if also, only := room.AttendingPeers(ctx); only {
		return s.attending(also)
	}
	return s.room()
}

// room must not be changed by the caller.
func (s *snapshot) room() room.Room {
	r := s.header
	r.Peers = s.copies.of(&s.peers.byAge)
	return r
}

// attending is room with only the peers of room.WithAttendingPeers.
func (s *snapshot) attending(also []string) room.Room {
	r := s.header
	if len(also) == 0 {
		r.Peers = s.attendingCopies.of(&s.peers.attending)
		return r
	}

	peers := slices.Collect(s.peers.attending.from(0))
	for _, id := range also {
		if p := s.peers.find(id); p != nil {
			if at, found := slices.BinarySearchFunc(peers, p, byAge); !found {
				peers = slices.Insert(peers, at, p)
			}
		}
	}
	r.Peers = slices.Grow(r.Peers, len(peers))
	for _, p := range peers {
		r.Peers = append(r.Peers, p.Peer)
	}
	return r
}

// named is room with only the peers of room.WithPeerNamed.
func (s *snapshot) named(name string) room.Room {
	r := s.header
	for p := range s.peers.attending.from(0) {
		if p.ID == name || p.Identity.Subject == name {
			r.Peers = append(r.Peers, p.Peer)
		}
	}
	return r
}

// peerCopies serves all snapshots that differ only by added peers, so a read after an addition copies one peer.
type peerCopies struct {
	mu   sync.Mutex
	list []room.Peer
}

func (c *peerCopies) of(peers *peerList) []room.Peer {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = slices.Grow(c.list, max(0, peers.size-len(c.list)))
	for p := range peers.from(len(c.list)) {
		c.list = append(c.list, p.Peer)
	}
	return slices.Clip(c.list[:peers.size])
}
