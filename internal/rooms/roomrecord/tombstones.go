package roomrecord

import (
	"iter"
	"maps"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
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

// Forget drops the tombstones of peers, except the revocations, those of Away and those that another copy needs.
// It strips the ones that stay, unless their peer may still be connected elsewhere and so return.
func (e *Edit) Forget(needed, mayReturn func(*PeerState) bool) {
	movedOut, movedUntil := len(e.index.movedOut), attendance{e.Record}.movedUntil()
	e.forgetVisitors()
	for p := range e.index.kept.takeDue(e.Now) {
		e.index.check(p)
	}

	for p := range e.index.unchecked {
		staysWhole := func() bool { return p.Removed.Value == nil && mayReturn(p) }
		if e.keepForLater(p, staysWhole) {
			delete(e.index.unchecked, p)
			continue
		}

		switch revocation := e.isRevocation(p); {
		case p.stripped && revocation:
			delete(e.index.unchecked, p)
		case !revocation && !needed(p):
			e.Drop(p)
			e.changed(p.ID)
		case (p.stripped && p.class.subject == "") || staysWhole():
		default:
			e.replaceTombstone(p, p.strip(revocation))
		}
	}

	e.wakeFor(e.index.kept)

	// Only then, because every copy forgets, and a timeout that is due stays so until the owner acts.
	if len(e.index.movedOut) < movedOut {
		e.planTimers(nil)
		e.commitMeeting(e.meeting.State.Leave(admit.Meeting{}, admit.LastPerson, min(movedUntil, e.Now.UnixMilli()), e.Now))
	}
}

// keepForLater reports whether a tombstone stays for a time of its own, and plans the next look at it.
func (e *Edit) keepForLater(p *PeerState, staysWhole func() bool) bool {
	if until := p.Since.Add(Remember); e.Now.Before(until) {
		e.index.kept.set(p, until)
		return true
	}

	until := e.Passes().awayUntil(p)
	hasPlace := p.stripped || len(e.index.kept) < maxAway
	if !e.Now.Before(until) || !hasPlace {
		e.index.kept.remove(p)
		p.stripped, p.forgotten = p.stripped && p.forgotten, true
		return false
	}

	if !p.stripped && !staysWhole() {
		e.replaceTombstone(p, p.withPass(p.strip(e.isRevocation(p))))
	}
	e.index.kept.set(p, until)
	return true
}

func (e *Edit) replaceTombstone(p *PeerState, bare Peer) {
	p.Peer, p.stripped = bare, true
	p.restoredAt = time.Time{} // or a tombstone without its Pass would look like a connection that the start has cut
	p.changes++
	e.reindex(p)
	e.changed(p.ID)
}

// withPass adds to a result of strip what Away and the return of its holder need.
func (p *PeerState) withPass(bare Peer) Peer {
	bare.Pass, bare.DisconnectedAt, bare.Name = p.Pass, p.leftAt(), p.name()
	bare.Mutes, bare.Roles, bare.Aliases = p.Mutes, p.Roles, p.Aliases
	if subject := p.class.subject; subject != "" {
		bare.Identity = Register[room.Identity]{Stamp{Time: UnknownTime}, room.Identity{Subject: subject}}
	}
	return bare
}

// strip leaves of a tombstone only ids, times and switches. A revocation also keeps its subject. What
// is left merges as older than what was taken, so a whole copy restores the peer if it returns.
func (p *Peer) strip(revocation bool) Peer {
	bare := Peer{ID: p.ID, Life: p.Life, Added: p.Added, Simulcast: p.Simulcast, Invited: p.Invited, Signed: p.Signed, Keyed: p.Keyed, Expired: p.Expired}
	if why := p.Removed.Value; why != nil {
		bare.Removed = Register[*Removal]{p.Removed.At, &Removal{Superseded: why.Superseded, Ended: why.Ended, Crashed: why.Crashed, At: why.At}}
	} else {
		bare.Grants, bare.Permissions = p.Grants, p.Permissions
	}
	if p.Removed.Value == nil || (revocation && !p.removedByRequest()) { // for its return, or the next peer of its identity
		bare.Mutes, bare.Roles, bare.Aliases, bare.Tokens = p.Mutes, p.Roles, p.Aliases, p.Tokens
	}
	if revocation {
		bare.Identity = Register[room.Identity]{Stamp{Time: UnknownTime}, room.Identity{Subject: p.Identity.Value.Subject}}
		bare.Tokens.Merge(room.TokenTimes{Issued: p.Tokens.Issued, Ahead: p.Tokens.Ahead, Changed: p.Tokens.Changed, Undated: p.Tokens.Undated})
	}
	return bare
}
