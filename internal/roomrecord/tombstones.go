package roomrecord

import (
	"iter"
	"maps"
	"time"
)

// OutlastsDisks reports whether a peer's tombstone must stay. A guest or a join token's peer that has
// only timed out would time out again, and its token could add it anyway.
func (p *PeerState) OutlastsDisks() bool {
	return !p.Visible() && (p.Removed.Value != nil || p.Keyed || !p.Invited && !p.Signed)
}

// Remember is how long every tombstone is kept.
const Remember = time.Minute

// Tombstones yields those of the peers, in no order.
func (s *Record) Tombstones() iter.Seq[*PeerState] { return maps.Keys(s.index.gone) }

// Forget drops the tombstones of peers, except the revocations and those that another copy needs.
func (e *Edit) Forget(needed func(*PeerState) bool) {
	for p := range e.index.gone {
		switch {
		case e.isRevocation(p):
		case e.Now.Sub(p.Since) < Remember:
			e.wake(p.Since.Add(Remember))
		case !needed(p):
			e.Drop(p)
			e.Effects.Peers = append(e.Effects.Peers, p.ID)
		}
	}
}
