package roomrecord

import (
	"maps"

	"github.com/fjord-media/fjord/internal/room"
)

// Role is what a peer is to its room.
type Role uint8

const (
	// roleHost has joined with a host's invitation.
	roleHost Role = iota
	// roleWaiting was added by the backend, and cannot connect until it is admitted.
	roleWaiting
	// rolePromoted is visible, although its tokens still say that it is hidden.
	rolePromoted
	// roleRevoked was in the call when its invitation was revoked, so it returns only with a valid pass.
	roleRevoked
	// roleEvicted is the tombstone of a restricted peer that has lost its place. The next peer of its identity
	// continues with its restrictions.
	roleEvicted
	// roleMerged is a tombstone whose identity continues as another peer, so it refuses no token.
	roleMerged
)

// Roles has a register for each role that a peer has ever had. It is never changed in place.
type Roles map[Role]Register[bool]

func (r *Roles) merge(o Roles) (changed bool) {
	for role, theirs := range o {
		ours, isKnown := (*r)[role]
		if isKnown && theirs.At.Compare(ours.At) <= 0 {
			continue
		}

		merged := Roles{}
		maps.Copy(merged, *r)
		merged[role] = theirs
		*r, changed = merged, true
	}
	return changed
}

func (p *Peer) is(role Role) bool { return p.Roles[role].Value }

func (e *Edit) assign(p *Peer, role Role, has bool) { p.Roles.merge(Roles{role: write(e, has)}) }

func (p *Peer) identity() room.Identity {
	id := p.Identity.Value
	id.Hidden = id.Hidden && !p.is(rolePromoted)
	return id
}
