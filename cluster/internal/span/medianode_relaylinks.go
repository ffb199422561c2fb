package span

import (
	"maps"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/base/run"
)

// When two nodes of a call are alive but have no relay link, the one with fewer peers closes their
// websockets. The clients reconnect to a node that reaches the rest of the call.
const (
	// relayLinkWait runs from a link's last packet. It counts as down after 3 s, and all nodes know that
	// one heartbeat later.
	relayLinkWait = 3600 * time.Millisecond
	// pausedWait runs from then instead if heartbeats have stopped too: the node may be only paused.
	pausedWait = 5 * time.Second
	// reunionWait is the same for a node that was lost, whose connections resume one after the other.
	reunionWait = 15 * time.Second
)

// silenceLimit is seven pings of a relay link, and more than the time between two heartbeats. A node
// without media pings less often, so only its heartbeats show that it runs.
const silenceLimit = 700 * time.Millisecond

// outageSilence is below a second, after which an interruption of a relay link has lost media.
const outageSilence = 850 * time.Millisecond

// noteOutages needs both signs: an idle relay link is often silent, and heartbeats are late on a busy node. s.mu is held.
func (s *mediaNode) noteOutages(now time.Time) {
	for _, m := range s.members.byName {
		if now.Sub(m.heardAt) <= outageSilence || run.JustWoke(time.Second) {
			continue
		}
		if link, _ := relayLinkTo(m.node, s.opts.Relay.Trunks()); link.Silence > outageSilence {
			m.outageAt = now
		}
	}
}

// watchRelayLinks is called with s.mu held.
func (s *mediaNode) watchRelayLinks(now time.Time) {
	ms, trunks := s.members, s.opts.Relay.Trunks()
	maps.DeleteFunc(ms.cutOffAt, func(n replica.Node, _ time.Time) bool { return s.replica.Lost(n) })
	anyCutOff := false
	for n := range ms.reachable() {
		link, up := relayLinkTo(n, trunks)
		switch at, known := ms.cutOffAt[n]; {
		case n == s.opts.Self:
		case up && !ms.isQuiet(n, now) && !run.JustWoke(time.Second):
			ms.cutOffAt[n] = now.Add(relayLinkWait - link.Silence)
		case up:
			ms.cutOffAt[n] = now.Add(pausedWait)
		case !known || run.JustWoke(time.Second):
			ms.cutOffAt[n] = now.Add(reunionWait)
		default:
			anyCutOff = anyCutOff || now.After(at)
		}
	}
	if !anyCutOff {
		return
	}
	for id, p := range s.parts {
		if other, found := s.outweighedBy(id, now); found && len(p.connections) > 0 {
			s.opts.Logger.Warn("no relay link to another node of a call; its peers on this node must reconnect",
				"room_id", id, "node", other.Name(), "peers", len(p.connections))
			s.interrupt(p)
		}
	}
}
