package roomrecord

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

func (s *Record) places(cfg room.PeerConfig, now time.Time) (places admit.Places[*PeerState]) {
	if roomattr.IsAuxiliary(s.attributes.values, cfg.Identity) {
		return places
	}
	limit := s.Config().MaxPeers
	places.Full = limit != nil && s.index.placed >= *limit
	candidates := s.index.invited // only guests yield in a room that is not full
	switch {
	case places.Full && s.Recreated.At != (Stamp{}):
		candidates = s.index.away
	case places.Full:
		candidates = s.index.yielding
	case !cfg.Invited || len(candidates) < admit.MaxWaiting(cfg.Step, room.MaxInvitedAway):
		return places
	}
	for _, p := range candidates {
		if p.class.placed && (p.class.yielding || s.leftOver(p)) && !now.Before(p.heldUntil) {
			places.Yield(p, p.Invited, p.Keyed)
		}
	}
	return places
}

func (p *PeerState) hold(cfg room.PeerConfig, now time.Time) {
	if cfg.Step == admit.Connect && !p.Connected() {
		p.heldUntil = now.Add(admit.Hold)
	}
}

func (p *Peer) mergeSession(o Peer) bool {
	later := o.DisconnectedAt > p.DisconnectedAt
	p.DisconnectedAt = max(p.DisconnectedAt, o.DisconnectedAt)
	return p.Session.merge(o.Session) || later
}

// MayJoin returns why a client cannot connect as this peer, whatever its pass. room.ErrPeerType, admit.ErrWaiting,
// admit.ErrNoSession.
func (p *Peer) MayJoin(agent bool, t admit.Ticket, now time.Time) error {
	if agent != (p.Identity.Value.Agent || p.Options != nil && p.Options.SampleRate != 0) {
		return room.ErrPeerType
	}
	if p.is(roleWaiting) {
		return admit.ErrWaiting
	}
	var lostAt time.Time
	if !p.Presence.Reason.IsLeave() {
		lostAt = time.UnixMilli(p.DisconnectedAt)
	}
	return t.Check(p.Session.Value, p.Presence.Connected, lostAt, now)
}

// SetSession records the session of a connection that this node has accepted as its signaling node.
func (e *Edit) SetSession(peer string, session admit.Session) {
	if p := e.peers[peer]; p != nil && p.Visible() && (p.Session.At == (Stamp{}) || p.Session.Value != session) {
		changed := p.Peer
		changed.Session = write(e, session)
		e.commit(e.Header, changed)
	}
}

// TokenTimes returns those of a peer, or for "" those of the whole room.
func (s *Record) TokenTimes(peer string) room.TokenTimes {
	if peer == "" {
		return s.tokens
	}
	if p := s.peers[peer]; p != nil && p.Visible() {
		return p.Tokens
	}
	return room.TokenTimes{}
}
