package roomrecord

import (
	"iter"
	"maps"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// OutlastsDisks reports whether a peer's tombstone must stay. A guest or a join token's peer that has
// only timed out would time out again, and its token could add it anyway.
func (p *PeerState) OutlastsDisks() bool {
	return !p.Visible() && (p.Removed.Value != nil || p.Keyed || !p.Invited && !p.Signed)
}

// Remember is how long every tombstone is kept. A removed guest is refused for that long: while its token
// can add the peer, as long again for the clocks of other nodes, and for the second in which that ends.
const Remember = (2*room.InvitedTimeout + 1) * time.Second

// Tombstones yields those of the peers, in no order.
func (s *Record) Tombstones() iter.Seq[*PeerState] { return maps.Keys(s.index.gone) }

// Forget drops the tombstones of peers, except the revocations and those that another copy needs. It
// strips the ones that stay, unless their peer may still be connected elsewhere and so return.
func (e *Edit) Forget(needed, mayReturn func(*PeerState) bool) {
	e.forgetVisitors()
	for p := range e.index.unchecked {
		if e.Now.Sub(p.Since) < Remember {
			e.wake(p.Since.Add(Remember))
			continue
		}
		switch revocation := e.isRevocation(p); {
		case p.stripped && revocation:
			delete(e.index.unchecked, p)
			continue
		case !revocation && !needed(p) && !e.awaitsGuest(p):
			e.Drop(p)
		case p.stripped && p.class.subject == "", p.Removed.Value == nil && mayReturn(p):
			continue
		default:
			p.Peer, p.stripped = p.strip(revocation), true
			p.changes++
			e.reindex(p)
		}
		e.changed(p.ID)
	}
}

// awaitsGuest reports whether a guest may still return to a restricted room, and must then get its mutes
// and permissions back.
func (e *Edit) awaitsGuest(p *PeerState) bool {
	return p.Invited && p.Removed.Value == nil && p.class.subject == "" && (len(p.mutes()) > 0 || p.Permissions.At != Stamp{}) &&
		e.meeting.State.Knows(p.ID, e.Now.UnixMicro())
}

// strip leaves of a tombstone only ids, times and switches. A revocation also keeps its subject. What
// is left merges as older than what was taken, so a whole copy restores the peer if it returns.
func (p *Peer) strip(revocation bool) Peer {
	bare := Peer{ID: p.ID, Life: p.Life, Added: p.Added, Simulcast: p.Simulcast, Invited: p.Invited, Signed: p.Signed, Keyed: p.Keyed, Expired: p.Expired}
	if why := p.Removed.Value; why != nil {
		bare.Removed = Register[*Removal]{p.Removed.At, &Removal{Superseded: why.Superseded, Ended: why.Ended, Crashed: why.Crashed, At: why.At}}
	} else {
		bare.Grants, bare.Mutes, bare.Permissions, bare.Muted, bare.Tokens = p.Grants, p.Mutes, p.Permissions, p.Muted, p.Tokens
	}
	if revocation && !p.removedByRequest() { // for the next peer of its identity
		bare.Mutes, bare.Muted, bare.Tokens = p.Mutes, p.Muted, p.Tokens
	}
	if revocation {
		bare.Identity = Register[room.Identity]{Stamp{Time: UnknownTime}, room.Identity{Subject: p.Identity.Value.Subject}}
		bare.Tokens.Merge(room.TokenTimes{Issued: p.Tokens.Issued, Ahead: p.Tokens.Ahead, Changed: p.Tokens.Changed})
	}
	return bare
}
