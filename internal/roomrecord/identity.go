package roomrecord

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
	room "github.com/fjord-media/fjord/internal/roomtype"
)

// mergeIdentity also restores the fields that a node of release 1528153 has dropped.
func (p *Peer) mergeIdentity(o Peer) bool {
	identity, tokens, signed := p.Identity.merge(o.Identity), p.Tokens.Merge(o.Tokens), o.Signed && !p.Signed
	p.Signed = p.Signed || o.Signed
	return identity || tokens || signed
}

// noteRequest makes the peer's join tokens older than a request of the backend, which p does not
// show yet.
func (p *Peer) noteRequest(now time.Time, permissions room.Permissions, identity room.Identity, attributes bool) {
	if identity.Subject != "" {
		p.Tokens.Request(now, permissions, attributes)
		p.Tokens.Restrict(now, p.Snapshot(), permissions, identity)
	}
}

// revoked is the time up to which a peer that is gone refuses the tokens of its identity, or 0.
func (p *Peer) revoked() int64 {
	switch {
	case p.Identity.Value.Subject == "" || p.Visible():
		return 0
	case p.Removed.Value != nil && !p.Removed.Value.Crashed && !p.Removed.Value.Superseded:
		return p.Tokens.Removed(time.UnixMilli(cmp.Or(p.Removed.Value.At, p.Removed.At.Time/1000)))
	}
	return p.Tokens.Changed
}

// isRevocation reports whether a tombstone stays as long as the room: of those of its identity, it
// refuses the most tokens.
func (s *Record) isRevocation(p *PeerState) bool {
	return p.revoked() != 0 && !slices.ContainsFunc(s.index.subjects[p.class.subject], func(o *PeerState) bool {
		return cmp.Or(cmp.Compare(o.revoked(), p.revoked()), cmp.Compare(o.ID, p.ID)) > 0
	})
}

// withSubject finds the peer of an identity, and the time up to which its tokens are refused. If
// both sides of a network partition have added one, the older counts.
func (s *Record) withSubject(subject string) (found *PeerState, revoked int64) {
	for _, p := range s.index.subjects[subject] {
		if revoked = max(revoked, p.revoked()); p.Visible() && (found == nil || p.Added.Compare(found.Added) < 0) {
			found = p
		}
	}
	return found, revoked
}

// readmit takes an AddPeer for an identity or a guest that the room knows. It reports false for a new one.
func (e *Edit) readmit(cfg room.PeerConfig) (_ room.Peer, known bool, _ error) {
	found, revoked := e.withSubject(cfg.Identity.Subject)
	guest := e.peers[cfg.GuestID]
	if cfg.IssuedUntil(revoked) || guest != nil && guest.Removed.Value != nil {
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
	if cfg.Supersedes(p.identity(), p.Tokens) {
		p.Removed = write(e, &Removal{Reason: admit.OtherDevice, Superseded: true})
		e.expire(p)
		return room.Peer{}, false, nil
	}
	if p.Marked(admit.MarkPromoted) {
		cfg = cfg.Promoted()
	}
	if cfg.Conflicts(p.Config()) {
		return room.Peer{}, true, room.ErrIdentityTaken
	}
	found.hold(cfg, e.Now)
	if guest != nil || cfg.Step == admit.Find || cfg.AwaitsJoin(p.Snapshot()) {
		return p.Snapshot(), true, nil
	}
	if cfg = p.Tokens.Add(cfg, p.Snapshot(), e.Now); cfg.Identity.Attributes != "" {
		p.Identity = write(e, cfg.Update(p.Identity.Value))
	}
	p.Grants.merge(grantsOf(write(e, cfg.Permissions)), false)
	e.setRegion(&p, cfg.Region)
	e.commit(e.Header, p)
	return found.Snapshot(), true, nil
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
				ID: p.ID + " as " + former, Life: p.Life, Added: e.Stamp(), Tokens: p.Tokens,
				Identity: write(e, room.Identity{Subject: former}), Removed: write(e, &Removal{At: e.Now.UnixMilli()}),
			})
		}
		p.noteRequest(e.Now, room.Permissions{}, identity, a.Attributes != nil)
		p.Identity = write(e, identity)
		return nil
	})
}
