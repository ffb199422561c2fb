package replica

import (
	"cmp"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/room"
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
		p.Tokens.Restrict(now, p.snapshot(), permissions, identity)
	}
}

// revoked is the time up to which a peer that is gone refuses the tokens of its identity, or 0.
func (p *Peer) revoked() int64 {
	switch {
	case p.Identity.Value.Subject == "" || p.visible():
		return 0
	case p.Removed.Value != nil && !p.Removed.Value.Crashed && !p.Removed.Value.Superseded:
		return p.Tokens.Removed(time.UnixMicro(p.Removed.At.Time))
	}
	return p.Tokens.Changed
}

// revocations are the tombstones that stay as long as the room: for each identity, the one that
// refuses the most tokens.
func (s *state) revocations() map[string]bool {
	latest := map[string]*peerState{}
	for _, p := range s.peers {
		if subject := p.Identity.Value.Subject; p.revoked() != 0 && (latest[subject] == nil || cmp.Or(cmp.Compare(p.revoked(), latest[subject].revoked()), cmp.Compare(p.ID, latest[subject].ID)) > 0) {
			latest[subject] = p
		}
	}
	ids := map[string]bool{}
	for _, p := range latest {
		ids[p.ID] = true
	}
	return ids
}

// withSubject finds the peer of an identity, and the time up to which its tokens are refused. If
// both sides of a network partition have added one, the older counts.
func (s *state) withSubject(subject string) (found *peerState, revoked int64) {
	if subject == "" {
		return nil, 0
	}
	for _, p := range s.peers {
		if p.Identity.Value.Subject != subject {
			continue
		}
		if revoked = max(revoked, p.revoked()); p.visible() && (found == nil || p.Added.Compare(found.Added) < 0) {
			found = p
		}
	}
	return found, revoked
}

// readmit takes an AddPeer for an identity or a guest that the room knows. It reports false for a new one.
func (r *Replica) readmit(s *state, cfg room.PeerConfig) (_ room.Peer, known bool, _ error) {
	found, revoked := s.withSubject(cfg.Identity.Subject)
	guest := s.peers[cfg.GuestID]
	if cfg.IssuedUntil(revoked) || guest != nil && guest.Removed.Value != nil {
		return room.Peer{}, true, room.ErrTokenRevoked
	}
	if guest != nil && guest.visible() {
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
		p.Removed = write(r, &Removal{Reason: admit.OtherDevice, Superseded: true})
		r.expire(s, p)
		return room.Peer{}, false, nil
	}
	if p.Marked(admit.MarkPromoted) {
		cfg = cfg.Promoted()
	}
	if cfg.Conflicts(p.Config()) {
		return room.Peer{}, true, room.ErrIdentityTaken
	}
	found.hold(cfg, r.world.Now())
	if guest != nil || cfg.Step == admit.Find || cfg.AwaitsJoin(p.snapshot()) {
		return p.snapshot(), true, nil
	}
	if cfg = p.Tokens.Add(cfg, p.snapshot(), r.world.Now()); cfg.Identity.Attributes != "" {
		p.Identity = write(r, cfg.Update(p.Identity.Value))
	}
	p.Grants.merge(grantsOf(write(r, cfg.Permissions)), false)
	r.setRegion(&p, cfg.Region)
	r.commit(s.Header, p)
	return found.snapshot(), true, nil
}

// SetIdentity changes the identity and merges the attributes of a peer.
func (r *Replica) SetIdentity(id room.ID, a room.SetIdentity) error {
	return r.changePeer(id, a.Peer, func(p *Peer) error {
		if other, _ := r.rooms[id].withSubject(a.Subject); other != nil && other.ID != p.ID {
			return room.ErrIdentityTaken
		}
		identity, err := a.Update(p.Identity.Value)
		if err != nil {
			return err
		}
		if former := p.Identity.Value.Subject; former != "" && former != identity.Subject { // its tokens would add a second peer
			r.commit(r.rooms[id].Header, Peer{
				ID: p.ID + " as " + former, Life: p.Life, Added: r.Stamp(), Tokens: p.Tokens,
				Identity: write(r, room.Identity{Subject: former}), Removed: write(r, &Removal{}),
			})
		}
		p.noteRequest(r.world.Now(), room.Permissions{}, identity, a.Attributes != nil)
		p.Identity = write(r, identity)
		return nil
	})
}
