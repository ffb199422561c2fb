package roomrecord

import (
	"cmp"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/grant"
)

// A token never gives more than the backend's later decision, and a token that asks for no more is
// admitted. One that asks for more gets the rest of its grants while its identity has a peer, and is
// refused otherwise. Each peer inherits the decisions about the earlier peers of its identity.

func (p *Peer) decisions() grant.Decisions { return p.Tokens.Set }

func (p *Peer) note(change grant.Decisions) { p.Tokens.Merge(room.TokenTimes{Set: change}) }

// outdated is the time up to which all tokens are refused when the peer is gone.
func (p *Peer) outdated() int64 { return p.decisions().Summary().Outdated }

// refused is the time up to which a peer that is gone refuses all tokens of its identity, or 0.
func (p *Peer) refused() int64 {
	switch {
	case p.Identity.Value.Subject == "" || p.Visible():
		return 0
	case p.removedByRequest():
		return p.revoked()
	case p.is(roleMerged):
		return 0
	}
	return p.outdated()
}

// decided merges the decisions about the identity of a request.
func (s *Record) decided(cfg room.PeerConfig) grant.Decisions {
	var all Peer
	for _, p := range s.ofSubject(cfg.Identity.Subject) {
		all.note(p.decisions().Own())
		all.note(grant.Outdate(p.refused()))
	}
	all.note(all.decisions().Recall(cfg.Entry.Decided))
	return all.decisions()
}

// withdrawnFrom are the grants that a request does not get. The backend's own gets all.
func withdrawnFrom(cfg room.PeerConfig, d grant.Decisions) grant.Set {
	return d.Withdrawn(cmp.Or(cfg.Entry.Signed, cfg.Issued)).If(cfg.Issued != 0)
}

// refusesNewPeer reports whether a token is refused because its identity has no peer. A peer that has
// only lost its place returns with its latest token.
func (s *Record) refusesNewPeer(cfg room.PeerConfig, d grant.Decisions) bool {
	excess := grant.Effective(cfg.Permissions.Effective(), cfg.Entry.Grants) & withdrawnFrom(cfg, d)
	former := s.lastOf(cfg.Identity.Subject)
	returns := former.evicted() && cfg.Issued >= former.Tokens.Issued
	wasRemoved := former != nil && former.removedByRequest() && former.Tokens.Undated != 0 && former.Tokens.Undated == cfg.Entry.OwnUndated()
	return wasRemoved || cfg.IssuedUntil(d.Summary().Outdated) || excess != 0 && !returns
}

func (e *Edit) evict(p Peer) {
	if p.Identity.Value.Subject != "" && p.holdsDecision() {
		e.assign(&p, roleEvicted, true)
	}
	e.expire(p)
}

// evicted is false for nil.
func (p *PeerState) evicted() bool { return p != nil && p.is(roleEvicted) }

// revealed reports whether the backend has made the peer of a hidden LiveKit token visible since.
func revealed(cfg room.PeerConfig, d grant.Decisions) bool {
	return cfg.Entry.Overrides && cfg.Identity.Hidden && withdrawnFrom(cfg, d).Has(grant.Hidden)
}

// decide notes what a peer has lost or is denied, and what it holds again.
func (p *Peer) decide(before *Peer, denied grant.Set, at int64) {
	lost := before.held() &^ p.held()
	if room.RestrictsAttributes(before.Identity.Value, p.Identity.Value) {
		p.note(grant.Outdate(at))
		p.Tokens.Changed = max(p.Tokens.Changed, at)
	}
	if lost&^grant.Hidden != 0 {
		p.Tokens.Changed = max(p.Tokens.Changed, at)
	}
	p.note(p.decisions().Withdraw(lost|denied, at))
}

func (e *Edit) decideByRequest(before, p *Peer, denied grant.Set) {
	if p.Identity.Value.Subject != "" {
		at := p.Tokens.Removed(e.Now)
		p.decide(before, denied, at)
		p.note(p.decisions().Restore(p.held(), at))
	}
}

// applyToken gives an existing peer the permissions and attributes of an AddPeer.
func (e *Edit) applyToken(p *Peer, cfg room.PeerConfig, d grant.Decisions) {
	before, asked := *p, cfg.Permissions
	p.note(d)
	if cfg.Issued == 0 && p.Signed {
		p.note(grant.Decisions{hasPeerToken: 1})
	}
	if cfg = p.Tokens.Add(cfg, p.Snapshot(), e.Now); cfg.Identity.Attributes != "" {
		p.Identity = write(e, cfg.Update(p.Identity.Value))
	}
	replaced := cfg.IssuedUntil(min(before.Tokens.Changed, p.Tokens.Set[timeOfGrants]))
	// A LiveKit token gets what it asks for, less the withdrawals, if the decisions have all of those.
	if cfg.Entry.Overrides && cfg.Entry.Grants != 0 && !cfg.IssuedUntil(before.outdated()) {
		cfg.Permissions, replaced = asked, false
	}
	e.permit(p, cfg.Permissions)
	unchecked := cfg.Entry.Grants == 0 && withdrawnFrom(cfg, d) != 0
	if cfg.Entry.Overrides && !replaced && !unchecked {
		e.setFurther(p, cfg.Entry.Grants)
	}
	e.limit(p, withdrawnFrom(cfg, d)&p.held()&^before.held())
	e.noteAdmission(&before, p, cfg)
}

// inherit gives a new peer the decisions about its identity.
func (e *Edit) inherit(p *Peer, cfg room.PeerConfig, d grant.Decisions) {
	if cfg.Identity.Subject == "" {
		return
	}
	p.note(d)
	before := Peer{Tokens: room.TokenTimes{Set: d}}
	former := e.lastOf(cfg.Identity.Subject)
	if former.evicted() { // as for a peer that has stayed, only a permission that is named changes
		kept := former.Permissions.Value
		kept.Update(cfg.Permissions)
		e.limit(p, deniedBy(kept))
	}
	if cfg.Issued != 0 {
		e.limit(p, withdrawnFrom(cfg, d)&p.held())
		if former != nil && !former.removedByRequest() {
			p.mergeMutes(former.lastingMutes())
			p.Aliases.merge(former.Aliases, true)
		}
		before = *p
	}
	e.noteAdmission(&before, p, cfg)
}

// noteAdmission treats a token as a decision of its time. LiveKit's tokens do not restrict each other.
func (e *Edit) noteAdmission(before, p *Peer, cfg room.PeerConfig) {
	if cfg.Issued == 0 {
		e.decideByRequest(before, p, deniedBy(cfg.Permissions))
		return
	}
	if !cfg.Entry.Overrides {
		p.decide(before, 0, cfg.Issued-1)
	}
	p.note(p.decisions().Restore(p.held()&^withdrawnFrom(cfg, p.decisions()), cmp.Or(cfg.Entry.Signed, cfg.Issued)))
}

// lastOf is the newest tombstone of an identity, or nil.
func (s *Record) lastOf(subject string) (last *PeerState) {
	for _, p := range s.ofSubject(subject) {
		if !p.Visible() && !p.is(roleMerged) && (last == nil || byAge(p, last) > 0) {
			last = p
		}
	}
	return last
}

// holdsDecision reports whether a peer that follows this one would inherit anything from it.
func (p *Peer) holdsDecision() bool {
	hasLastingAliases := p.Aliases.anyOn() && !p.removedByRequest()
	return p.decisions().Summary() != grant.Summary{} || p.hasLastingMutes() || hasLastingAliases
}
