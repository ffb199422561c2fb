package roomrecord

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
)

// mergeIdentity also restores what a stripped tombstone lacks.
func (p *Peer) mergeIdentity(o Peer) bool {
	identity, tokens, signed := p.Identity.merge(o.Identity), p.Tokens.Merge(o.Tokens), o.Signed && !p.Signed
	p.Signed = p.Signed || o.Signed
	return identity || tokens || signed
}

// noteRequest makes the peer's join tokens older than a request of the backend.
func (p *Peer) noteRequest(now time.Time, permissions room.Permissions, attributes bool) {
	if p.Identity.Value.Subject != "" {
		p.Tokens.Request(now, permissions, attributes)
	}
}

func (p *Peer) removedByRequest() bool {
	return p.Removed.Value != nil && !p.Removed.Value.Crashed && !p.Removed.Value.Superseded && !p.Removed.Value.Ended
}

// revoked is the time up to which a peer that is gone refuses the tokens of its identity that ask
// for too much, or 0.
func (p *Peer) revoked() int64 {
	switch {
	case p.Identity.Value.Subject == "" || p.Visible():
		return 0
	case p.removedByRequest():
		return p.Tokens.Removed(time.UnixMilli(p.Removed.Value.At))
	case p.is(roleMerged):
		return 0
	}
	return p.Tokens.Changed
}

// ofSubject returns the peers and tombstones of an identity, also those that a disk has restored with its hash.
func (s *Record) ofSubject(subject string) []*PeerState {
	found := s.index.subjects[subject]
	if hash := admit.Conceal(string(s.ID), subject); hash != subject && len(s.index.subjects[hash]) > 0 {
		return slices.Concat(found, s.index.subjects[hash])
	}
	return found
}

// isRevocation reports whether a tombstone stays as long as the room: of those of its identity, it
// refuses the most tokens, or the next peer inherits from it.
func (s *Record) isRevocation(p *PeerState) bool {
	all := s.ofSubject(p.class.subject)
	most := func(until func(*Peer) int64) bool {
		return until(&p.Peer) != 0 && !slices.ContainsFunc(all, func(o *PeerState) bool {
			return cmp.Or(cmp.Compare(until(&o.Peer), until(&p.Peer)), byAge(o, p)) > 0
		})
	}
	return most((*Peer).revoked) || most((*Peer).refused) ||
		s.lastOf(p.class.subject) == p && slices.ContainsFunc(all, func(o *PeerState) bool { return !o.Visible() && o.holdsDecision() })
}

// withSubject finds the peer of an identity, and the time up to which its tokens are refused.
func (s *Record) withSubject(subject string) (found *PeerState, revoked int64) {
	for _, p := range s.ofSubject(subject) {
		if revoked = max(revoked, p.refused()); p.Visible() && (found == nil || byClaim(p, found) < 0) {
			found = p
		}
	}
	return found, revoked
}

// readmit takes an AddPeer for an identity or a guest that the room knows. It reports false for a new one.
func (e *Edit) readmit(cfg room.PeerConfig, a admit.Arrival, d grant.Decisions) (_ room.Peer, known bool, _ error) {
	found, revoked := e.withSubject(cfg.Identity.Subject)
	guest := e.peers[cfg.GuestID]
	if cfg.IssuedUntil(revoked) || found == nil && e.refusesNewPeer(cfg, d) || guest != nil && guest.Removed.Value != nil {
		return room.Peer{}, true, room.ErrTokenRevoked
	}
	if guest != nil && guest.Visible() {
		found = guest
	}
	if found == nil && cfg.Step == admit.Find {
		return room.Peer{}, true, room.ErrPeerNotFound
	}
	if found == nil {
		return room.Peer{}, false, nil
	}
	p := found.Peer
	if revealed(cfg, d) {
		cfg = cfg.Promoted()
	}
	if cfg.Supersedes(p.identity(), p.Tokens) {
		p.Removed = write(e, &Removal{Reason: admit.OtherDevice, Superseded: true})
		e.expire(p)
		return room.Peer{}, false, nil
	}
	if p.is(rolePromoted) {
		cfg = cfg.Promoted()
	}
	if cfg.Conflicts(p.Config()) {
		return room.Peer{}, true, room.ErrIdentityTaken
	}
	if err := e.reenter(found, cfg, a); err != nil {
		return room.Peer{}, true, err
	}

	p = found.Peer
	found.hold(cfg, e.Now)
	if guest != nil || cfg.Step == admit.Find || cfg.AwaitsJoin(p.Snapshot()) {
		return p.Snapshot(), true, nil
	}
	e.applyToken(&p, cfg, d)
	e.setRegion(&p, cfg.Region)
	e.commit(e.Header, p)
	return found.Snapshot(), true, nil
}

// reenter takes a request for a peer that exists. A token changes the exemption only of a peer that tokens have made.
func (e *Edit) reenter(found *PeerState, cfg room.PeerConfig, a admit.Arrival) error {
	if cfg.Step == admit.Find || found.is(roleWaiting) {
		return nil
	}

	if p := found.Peer; (a.ByBackend || !p.named()) && p.Exempt.Value != cfg.Entry.Exempt {
		p.Exempt = write(e, cfg.Entry.Exempt)
		e.commit(e.Header, p)
	}
	return gate{e}.enter(found, a)
}

// setIdentity changes the identity and merges the attributes of a peer.
func (e *Edit) setIdentity(a room.SetIdentity) error {
	return e.ChangePeer(a.Peer, func(p *Peer) error {
		if other, _ := e.withSubject(a.Subject); other != nil && other.ID != p.ID {
			return room.ErrIdentityTaken
		}
		identity, err := a.Update(p.Identity.Value)
		if err != nil {
			return err
		}
		if former := p.Identity.Value.Subject; former != "" && former != identity.Subject { // its tokens would add a second peer
			e.commit(e.Header, Peer{
				ID: p.ID + " as " + admit.Conceal(string(e.ID), former)[1:], Life: p.Life, Added: e.Stamp(), Tokens: p.Tokens,
				Identity: write(e, room.Identity{Subject: former}), Removed: write(e, &Removal{At: e.Now.UnixMilli()}),
			})
		}
		before := *p
		p.Identity = write(e, identity)
		p.noteRequest(e.Now, room.Permissions{}, a.Attributes != nil)
		e.decideByRequest(&before, p, 0)
		return nil
	})
}
