package room

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
)

// state is what a room's actor owns; nobody else sees it but as snapshots.
type state struct {
	id         ID
	config     Config
	components []Component    // in the order of their creation
	seated     []*seated      // of the components, at the same index
	peers      []*Peer        // likewise; Tracks slices are never changed in place
	shared     *peerCopies    // set while a snapshot has the peers, too: append only
	edited     map[*Peer]bool // the copies that edit has made since the last snapshot
	members    []*member      // of the peers, at the same index
	timers     []*purge       // likewise: of disconnected peers
	// revoked has, by identity, the time up to which join tokens are refused.
	revoked map[string]int64
	// tokens has Issued and Ahead of all join tokens that the room has admitted.
	tokens TokenTimes
	// removedGuests has the time of each recent removal, by peer id.
	removedGuests map[string]time.Time
	retention     retention
	meeting       admit.Meeting
	attributes    map[string]string // never changed in place
	serial        int64             // of the last peer that was added
}

// snapshot is the state as it is now. It shares the peers, so that a large room
// costs nothing for each peer that comes.
func (s *state) snapshot() *snapshot {
	if s.shared == nil {
		s.shared, s.edited = new(peerCopies), nil
	}
	return &snapshot{peers: s.peers, copies: s.shared, header: Room{
		ID:         s.id,
		Config:     s.config,
		Components: slices.Clone(s.components),
		Meeting:    s.meeting,
		Attributes: s.attributes,
	}}
}

// own copies the list of peers if a snapshot has it.
func (s *state) own() {
	if s.shared != nil {
		s.peers, s.shared = slices.Clone(s.peers), nil
	}
}

// edit gives a peer that is about to be changed.
func (s *state) edit(i int) *Peer {
	s.own()
	if s.edited == nil {
		s.edited = map[*Peer]bool{}
	}
	if !s.edited[s.peers[i]] {
		s.peers[i] = new(*s.peers[i])
		s.edited[s.peers[i]] = true
	}
	return s.peers[i]
}

// peerless says whether no peer is connected. Peers that were added but never
// connected do not keep a room alive, nor do auxiliary ones.
func (s *state) peerless() bool {
	return !slices.ContainsFunc(s.peers, func(p *Peer) bool { return p.Status == Connected && !s.auxiliary(*p) })
}

func (s *state) add(p Peer, m *member) {
	s.peers = append(s.peers, &p)
	s.members = append(s.members, m)
	s.timers = append(s.timers, &purge{})
}

// remove takes the peer at i out and stops its timer.
func (s *state) remove(i int) Peer {
	s.own()
	p := *s.peers[i]
	s.timers[i].disarm()
	s.peers = slices.Delete(s.peers, i, i+1)
	s.members = slices.Delete(s.members, i, i+1)
	s.timers = slices.Delete(s.timers, i, i+1)
	return p
}

// index finds a member that is in the room, else -1.
func (s *state) index(m *member) int { return slices.Index(s.members, m) }

// find finds a peer by id, else -1.
func (s *state) find(id string) int {
	return slices.IndexFunc(s.peers, func(p *Peer) bool { return p.ID == id })
}

// member is the member of a peer's id, or nil.
func (s *state) member(id string) *member {
	if i := s.find(id); i >= 0 {
		return s.members[i]
	}
	return nil
}
