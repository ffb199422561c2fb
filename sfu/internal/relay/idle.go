package relay

import (
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// A node with a room pings all its trunks ten times a second, because other nodes judge by their
// silence whether its calls still run. A node without one pings only enough to keep them up.
const (
	idleRelayTick = 100 * time.Millisecond
	// The response to the dialer's ping shows that both directions work. The other end needs only the RTT.
	idleDialerPeriod, idleAcceptorPeriod = 1200 * time.Millisecond, 12 * time.Second
	// idleRetryAfter is the silence from which both ends ping at every tick.
	idleRetryAfter = idleDialerPeriod + 2*idleRelayTick
)

// idlePings schedules the pings of a trunk while this node has no room.
type idlePings struct{ next time.Time }

func (p *idlePings) due(dialer bool, silence time.Duration, now time.Time) bool {
	if now.Before(p.next) {
		return silence >= idleRetryAfter
	}
	period := idleAcceptorPeriod
	if dialer {
		period = idleDialerPeriod
	}
	p.next = run.Aligned(now, period)
	return true
}

// setIdle is called at each tick of a trunk that is up.
func (n *relayNode) setIdle(idle bool) {
	n.trunk.SetIdle(idle)
	if idle && n.idlePings.due(n.relay.self < n.name, time.Duration(n.trunk.Silence()), time.Now()) {
		n.trunk.Ping()
	}
}
