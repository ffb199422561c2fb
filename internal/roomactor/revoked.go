package roomactor

import (
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/closereason"
)

// keyRevoked has a peer's actor check its session, which may be a later one than EndRevoked has seen.
type keyRevoked struct{}

// EndRevoked follows a change of LocalOptions.Revoked. The node with a client's websocket cannot do this alone,
// because media outlive both the websocket and that node.
func (l *Local) EndRevoked() {
	for _, s := range l.connections.sessions() {
		if s.isRevoked() {
			_ = l.system.Send(s.member.pid, keyRevoked{}) // no actor: nothing is left to end
		}
	}
}

func (s *session) isRevoked() bool {
	revoked := s.member.room.local.revoked
	return revoked != nil && s.client.SignedBy != "" && revoked(s.client.SignedBy)
}

// endIfRevoked reports whether it has ended the session.
func (p *peerActor) endIfRevoked() bool {
	s := p.session
	if s == nil || !s.isRevoked() {
		return false
	}

	if p.leave(s, room.Removed) {
		s.close(closeNormal, closereason.KeyRevoked)
	}
	return true
}
