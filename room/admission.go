package room

import (
	"context"
	"maps"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
)

// guestMemory is how long a room refuses a removed guest: as long as its token can add the peer,
// and as long again for the clocks of other nodes.
const guestMemory = 2 * InvitedTimeout * time.Second

// readTokenTimes is the request of Local.TokenTimes.
type readTokenTimes struct{ peer string }

// TokenTimes returns those of a peer, or for "" those of the whole room. ErrNotFound.
func (l *Local) TokenTimes(ctx context.Context, id ID, peer string) (TokenTimes, error) {
	v, err := l.ask(ctx, id, readTokenTimes{peer})
	times, _ := v.(TokenTimes)
	return times, err
}

func (s *state) tokenTimes(peer string) TokenTimes {
	if peer == "" {
		return s.tokens
	}
	m := s.member(peer)
	if m == nil {
		return TokenTimes{}
	}
	return m.tokens
}

func (s *state) places(newcomer Identity) (places admit.Places[*member]) {
	now := time.Now()
	count := 0
	for i, m := range s.members {
		if s.auxiliary(*s.peers[i]) {
			continue
		}
		count++
		if !m.invited && !m.signed && !m.leftOver || s.peers[i].Status == Connected || now.Before(m.heldUntil) {
			continue
		}
		places.Yield(m, m.invited, m.keyed)
	}
	places.Full = s.config.MaxPeers != nil && count >= *s.config.MaxPeers && !s.auxiliary(Peer{Identity: newcomer})
	return places
}

// noteAdmission follows an AddPeer that has added or changed a peer.
func (s *state) noteAdmission(m *member, cfg PeerConfig) {
	s.tokens.Merge(TokenTimes{Issued: m.tokens.Issued, Ahead: m.tokens.Ahead})
	i := s.index(m)
	if cfg.Step == admit.Connect && (i < 0 || s.peers[i].Status != Connected) {
		m.heldUntil = time.Now().Add(admit.Hold)
	}
}

// noteRemoval keeps the token of a removed guest from adding its peer again.
func (s *state) noteRemoval(m *member) {
	if !m.invited {
		return
	}
	if s.removedGuests == nil {
		s.removedGuests = map[string]time.Time{}
	}
	maps.DeleteFunc(s.removedGuests, func(_ string, at time.Time) bool { return time.Since(at) > guestMemory })
	s.removedGuests[m.id] = time.Now()
}
