package sfu

import (
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// A client that offers over HTTP begins again with a second connect. Its new session, the
// successor, negotiates outside of the room and replaces the first when it has connected. So an offer
// that fails does not interrupt a stream.

func (p *Peer) dropSuccessor() {
	if p.successor != nil {
		p.successor.close()
		p.successor = nil
	}
}

// succeed replaces the session with its successor.
func (p *Peer) succeed() {
	s := p.successor
	p.successor = nil
	p.end(nil)
	s.client.Room(dialect.Replaced{})
	s.subscriptions.Apply(subscription.Outdated{})
	if _, err := p.join(s); err != nil {
		s.close()
		s.lose()
	}
}

// lost ends the peer's connection, unless another session is left.
func (p *Peer) lost(s *session) {
	switch {
	case p.closed.Load(): // its owner has ended it
	case s == p.successor:
		p.dropSuccessor()
	case p.session != nil && p.session != s: // it was replaced meanwhile
	case p.successor != nil:
		p.succeed()
	default:
		s.join.Lost()
	}
}

func (p *Peer) prepareSuccessor(s *session) {
	p.dropSuccessor()
	p.successor = s
	s.subscriptions.Admit(p.room.tracksExcept(p.id))
	s.client.Room(dialect.Successor{})
}
