package replica

import (
	"time"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/internal/roomattr"
	"github.com/fjord-media/fjord/room"
)

func (s *state) places(cfg room.PeerConfig, now time.Time) (places admit.Places[*peerState]) {
	limit := s.config().MaxPeers
	if limit == nil && !cfg.Invited || roomattr.IsAuxiliary(s.attributes.values, cfg.Identity) {
		return places
	}
	count := 0
	for _, p := range s.sorted() {
		if !p.visible() || s.auxiliary(&p.Peer) {
			continue
		}
		count++
		if !p.Invited && !p.Signed && !s.leftOver(p) || p.connected() || now.Before(p.heldUntil) {
			continue
		}
		places.Yield(p, p.Invited, p.Keyed)
	}
	places.Full = limit != nil && count >= *limit
	return places
}

func (p *peerState) hold(cfg room.PeerConfig, now time.Time) {
	if cfg.Step == admit.Connect && !p.connected() {
		p.heldUntil = now.Add(admit.Hold)
	}
}

// mergeSession also restores the fields that a node of an earlier release has dropped.
func (p *Peer) mergeSession(o Peer) bool {
	later := o.DisconnectedAt > p.DisconnectedAt
	p.DisconnectedAt = max(p.DisconnectedAt, o.DisconnectedAt)
	return p.Session.merge(o.Session) || later
}

// CheckTicket is admit.Ticket.Check for this peer.
func (p *Peer) CheckTicket(t admit.Ticket, now time.Time) error {
	latest := p.Session.Value
	if p.Session.At == (Stamp{}) { // the session began on a node of an earlier release, and must survive the upgrade
		latest = t.Session
	}
	var lostAt time.Time
	if p.Presence.Reason != room.Left {
		lostAt = time.UnixMilli(p.DisconnectedAt)
	}
	return t.Check(latest, p.Presence.Connected, lostAt, now)
}

// SetSession records the session of a connection that this node has accepted as its signaling node.
func (r *Replica) SetSession(id room.ID, peer string, session admit.Session) {
	s, p, err := r.findPeer(id, peer)
	if err != nil || p.Session.At != (Stamp{}) && p.Session.Value == session {
		return
	}
	p.Session = write(r, session)
	r.commit(s.Header, p)
}

// TokenTimes is as in room.Local.
func (r *Replica) TokenTimes(id room.ID, peer string) (times room.TokenTimes, err error) {
	s, err := r.find(id)
	if err != nil {
		return times, err
	}
	for _, p := range s.peers {
		if peer == "" || p.ID == peer {
			times.Merge(room.TokenTimes{Issued: p.Tokens.Issued, Ahead: p.Tokens.Ahead})
		}
	}
	return times, nil
}
