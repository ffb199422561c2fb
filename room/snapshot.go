package room

import (
	"slices"
	"sync"
)

// snapshot is a room at one moment. It shares each peer with the state, and copies them into a Room
// only when a caller reads them: in a large room, most snapshots are replaced unread.
type snapshot struct {
	header Room // without Peers
	peers  []*Peer
	copies *peerCopies
}

// room must not be changed by the caller.
func (s *snapshot) room() Room {
	r := s.header
	r.Peers = s.copies.of(s.peers)
	return r
}

// peerCopies serves all snapshots that differ only by added peers, so a read after an addition copies one peer.
type peerCopies struct {
	mu   sync.Mutex
	list []Peer
}

func (c *peerCopies) of(peers []*Peer) []Peer {
	c.mu.Lock()
	defer c.mu.Unlock()
	missing := peers[min(len(c.list), len(peers)):]
	c.list = slices.Grow(c.list, len(missing))
	for _, p := range missing {
		c.list = append(c.list, *p)
	}
	return slices.Clip(c.list[:len(peers)])
}
