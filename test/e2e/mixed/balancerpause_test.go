//go:build e2e

package mixed

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The manual's HAProxy keeps the websockets of a paused process, and gives up on a lost machine.
func TestBalancerOutlastsAPause(t *testing.T) {
	t.Parallel()
	l := startBackendLab(t, layout{"off", "off", 1}, ownRegion)
	node := l.Nodes[0]
	l.StartBalancer(nil)
	balancer := &spanlab.Node{Fjord: testkit.ReachFrom(l.Clients, "http://"+spanlab.Balancer, nil), Address: spanlab.Balancer}
	ana, _ := l.enter(balancer, "ana")

	const pause = 4500 * time.Millisecond
	resume := l.Freeze(node, pause)
	time.Sleep(pause)
	resume()
	ana.say("ping: 1")
	ana.await("pong")

	l.Unplug(node)
	// Three checks that each wait for `timeout check` would take 15 s.
	testkit.Within(t, spanlab.Limit, "the balancer gives up on the lost machine", func() bool { return !l.BalancerUses(node) })
	node.Kill(t)
}
