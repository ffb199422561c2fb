package roomrecord

import (
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/grant"
)

// timeOfGrants is the key in TokenTimes.Set of the last room.SetGrants.
const timeOfGrants = "grants"

// further are the peer's grants beside the five. Only those that have ever differed from the default
// have a switch, because every update of a peer carries all of them.
func (p *Peer) further() grant.Set {
	if !p.Grants.Values["known"].Value {
		return 0
	}
	s := grant.Default
	for g, name := range grant.Further.Each() {
		if v, ok := p.Grants.Values[name]; ok {
			s = s&^g | g.If(v.Value)
		}
	}
	return s
}

func (e *Edit) setFurther(p *Peer, s grant.Set) {
	if !s.Has(grant.Known) {
		s = grant.Default
	}
	change := Settings{Values: map[string]Switch{}}
	for g, name := range grant.Further.Each() {
		if _, ok := p.Grants.Values[name]; ok || s.Has(g) != grant.Default.Has(g) {
			change.Values[name] = turn(e, s.Has(g))
		}
	}
	if p.Grants.merge(change, false) {
		p.summarize()
	}
}

// permit changes the permissions that are set.
func (e *Edit) permit(p *Peer, permissions room.Permissions) {
	if p.Grants.merge(grantsOf(write(e, permissions)), false) {
		p.summarize()
	}
}

// held is all that the peer may do. A join token's peer does not hold grant.Hidden, which its
// rolePromoted decides.
func (p *Peer) held() grant.Set {
	further := p.further()
	return grant.Effective(p.Permissions.Value.Effective(), further) | grant.Hidden.If(further != 0 && p.identity().Hidden)
}

// limit takes grants from a peer.
func (e *Edit) limit(p *Peer, excess grant.Set) {
	var denied room.Permissions
	for _, name := range (excess & grant.Five).Each() {
		*denied.ByName()[name] = new(false)
	}
	e.permit(p, denied)
	if excess &= p.held(); excess != 0 && p.further() != 0 {
		e.setFurther(p, p.further()&^(excess|grant.AnySource.If(excess.Has(grant.UnknownSource)))) // the one includes the other
	}
}

// deniedBy are the permissions that are set to false.
func deniedBy(permissions room.Permissions) (s grant.Set) {
	fields := permissions.ByName()
	for g, name := range grant.Five.Each() {
		s |= g.If(*fields[name] != nil && !**fields[name])
	}
	return s
}

// setPermissions changes those that are set.
func (e *Edit) setPermissions(a room.SetPermissions) error {
	return e.changeGrants(a, func(*Peer) grant.Set { return deniedBy(a.Permissions) })
}

// setGrants replaces all grants.
func (e *Edit) setGrants(a room.SetGrants) error {
	return e.changeGrants(room.SetPermissions{Peer: a.Peer, Permissions: a.Permissions}, func(p *Peer) grant.Set {
		e.setFurther(p, a.Further)
		p.note(grant.Decisions{timeOfGrants: p.Tokens.Removed(e.Now)})
		return grant.All &^ p.held()
	})
}

// changeGrants carries out a request. finish does the rest of it, and returns what it denies.
func (e *Edit) changeGrants(a room.SetPermissions, finish func(*Peer) grant.Set) error {
	return e.ChangePeer(a.Peer, func(p *Peer) error {
		if err := a.Check(p.identity()); err != nil {
			return err
		}
		before := *p
		e.permit(p, a.Permissions)
		denied := finish(p)
		p.noteRequest(e.Now, a.Permissions, false)
		e.decideByRequest(&before, p, denied)
		return nil
	})
}
