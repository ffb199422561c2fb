package span

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
)

// Reconciling a part visits all its peers, and each join would do that several times. So in a part with
// an audience, a hidden viewer is added by itself, and the reconciliations are gathered.
const (
	minAudience    = 100
	pausePerViewer = 100 * time.Microsecond
	maxPause       = 500 * time.Millisecond
)

// addViewer reports false if the part must be reconciled instead. p.work is held.
func (s *mediaNode) addViewer(ctx context.Context, p *part, peer string) bool {
	if _, known := p.peers[peer]; known || p.viewers.Load() < minAudience {
		return false
	}
	record := locked(s.shared, func() replica.Peer {
		record, _ := s.replica.Peer(p.id, peer) // zero if it was removed meanwhile
		return record
	})
	return record.Config().Identity.Hidden && record.Life == p.life && s.putPeer(ctx, p, plannedPeer{Peer: record}) == nil
}
