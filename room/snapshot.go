package room

import "sync"

// snapshot is a room at one moment. It shares each peer with the state, and copies them into a Room
// only when a caller reads them: in a large room, most snapshots are replaced unread.
type snapshot struct {
	header Room // without Peers
	peers  []*Peer

	once   sync.Once
	listed []Peer
}

// room must not be changed by the caller.
func (s *snapshot) room() Room {
	s.once.Do(func() {
		if s.peers != nil {
			s.listed = make([]Peer, len(s.peers))
		}
		for i, p := range s.peers {
			s.listed[i] = *p
		}
	})
	r := s.header
	r.Peers = s.listed
	return r
}
