package room

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/sfu"
)

// withSubject finds the peer of an identity, else -1.
func (s *state) withSubject(subject string) int {
	return slices.IndexFunc(s.peers, func(p *Peer) bool { return subject != "" && p.Identity.Subject == subject })
}

// readmit takes an AddPeer for an identity or a guest that the room knows. It reports false for a new one.
func (r *roomActor) readmit(self *actor.Self, cfg PeerConfig) (_ Peer, known bool, _ error) {
	if r.entry.isPart { // the replica has decided
		return Peer{}, false, nil
	}
	_, removed := r.state.removedGuests[cfg.GuestID]
	if removed || cfg.IssuedUntil(r.state.revoked[cfg.Identity.Subject]) {
		return Peer{}, true, ErrTokenRevoked
	}
	i := r.state.withSubject(cfg.Identity.Subject)
	if cfg.GuestID != "" {
		i = r.state.find(cfg.GuestID)
	}
	if i < 0 && cfg.Step == admit.Find {
		return Peer{}, true, ErrPeerNotFound
	}
	if i < 0 {
		return Peer{}, false, nil
	}
	p, m := *r.state.peers[i], r.state.members[i]
	if cfg.Supersedes(p.Identity, m.tokens) {
		m.report(Replaced)
		r.peerLeft(self, left{m, Replaced})
		r.dropPeer(self, m, false, admit.OtherDevice)
		return Peer{}, false, nil
	}
	if m.marked(admit.MarkPromoted) {
		cfg = cfg.Promoted()
	}
	if cfg.Conflicts(PeerConfig{Identity: p.Identity, SampleRate: m.agentRate, Subscriptions: p.Subscriptions}) {
		return Peer{}, true, ErrIdentityTaken
	}
	defer r.state.noteAdmission(m, cfg)
	if cfg.Step != admit.Find {
		r.unsaved.peer(m)
	}
	if cfg.GuestID != "" || cfg.Step == admit.Find || cfg.AwaitsJoin(p) {
		return p, true, nil
	}
	cfg = m.tokens.Add(cfg, p, time.Now())
	r.setIdentity(i, cfg.Update(p.Identity))
	r.setPermissions(i, cfg.Permissions)
	return *r.state.peers[i], true, nil
}

// revoke refuses the tokens of a peer that leaves the room, up to a time, which it returns.
func (r *roomActor) revoke(p Peer, until int64) int64 {
	if p.Identity.Subject == "" || until == 0 || r.entry.isPart {
		return 0
	}
	if r.state.revoked == nil {
		r.state.revoked = map[string]int64{}
	}
	r.state.revoked[p.Identity.Subject] = max(until, r.state.revoked[p.Identity.Subject])
	return until
}

func (r *roomActor) applySetIdentity(a SetIdentity) error {
	i := r.state.find(a.Peer)
	if i < 0 {
		return ErrPeerNotFound
	}
	if other := r.state.withSubject(a.Subject); other >= 0 && other != i {
		return ErrIdentityTaken
	}
	p, tokens := *r.state.peers[i], &r.state.members[i].tokens
	id, err := a.Update(p.Identity)
	if err != nil {
		return err
	}
	if id.Subject != p.Identity.Subject { // its tokens would add a second peer
		r.revoke(p, tokens.Removed(time.Now()))
		r.unsaved.removals = true
	}
	r.unsaved.peer(r.state.members[i])
	tokens.Request(time.Now(), Permissions{}, a.Attributes != nil)
	tokens.Restrict(time.Now(), p, Permissions{}, id)
	r.setIdentity(i, id)
	return nil
}

func (r *roomActor) setIdentity(i int, id Identity) {
	if r.state.peers[i].Identity == id {
		return
	}
	p := r.state.edit(i)
	p.Identity = id
	r.publish()
	r.state.members[i].changeRules(func(rules *sfu.Rules) { rules.Identity = id })
	r.entry.local.dispatch(PeerMetadataUpdated{r.entry.id, p.ID, p.Metadata, id})
}
