package span

import (
	"github.com/fjord-media/fjord/internal/wire/agentwire"
)

// An agent moves itself. After a warning it opens a second websocket, whose node first asks the
// current media node, as for any connected peer. That one refuses with room.ErrDraining, so the new
// node takes the agent with a later generation. No step depends on when a heartbeat arrives.

// warnAgent warns once, and again if the suggested node becomes unfit. s.mu is held.
func (s *moves) warnAgent(p *part, c *connection) {
	if s.placer.isTarget(c.suggested, s.placer.unfitTargetsFor(c)) {
		return
	}
	c.suggested = ""
	target, found := s.placer.moveTarget(p, c)
	if !found {
		return
	}
	c.suggested = target.node
	address := s.addressHint(target.Address)
	if address == s.opts.Address {
		address = ""
	}
	c.Send(agentwire.MoveWarning(address))
}
