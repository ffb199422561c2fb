package mixed

// The connections between nodes outlast a pause, and are replaced after silence.

import (
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	linkTickTime = 12 * time.Second
	trunkEnds    = "no trunk, so no room is shared"
)

// linkedCall has a peer on each of two nodes.
type linkedCall struct {
	*spanlab.Cluster
	near, far *spanlab.Node
	ana, ben  *spanlab.ResumingPeer
}

func startLinkedCall(t *testing.T) linkedCall {
	t.Helper()
	c := linkedCall{Cluster: spanlab.StartN(t, 2, map[string]string{"FJ_DIST_NET_TICKTIME": "12", "FJ_DIST_NODES": "n1@10.77.0.1 n2@10.77.0.2"})}
	c.near, c.far = c.Nodes[0], c.Nodes[1]
	room := c.near.MustPostRoom(t, "").ID
	c.ana, c.ben = c.JoinResuming(c.near, room, sparseAudio("ana")), c.JoinResuming(c.far, room, sparseAudio("ben"))
	c.flows()
	return c
}

func (c linkedCall) flows() {
	c.ana.Sees("ben")
	c.ben.Sees("ana")
}

func (c linkedCall) connectedSince() time.Time {
	if since := peerOf(c.near.Fjord, c.far.Name).Since; since != nil {
		return *since
	}
	return time.Time{}
}

func TestDistributionAndTrunkOutlastAPause(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startLinkedCall(t)
		since := c.connectedSince()
		for seconds := range 5 {
			lasts := time.Duration(seconds+1) * time.Second
			c.Freeze(c.Nodes[seconds%2], lasts)
			time.Sleep(lasts + time.Second)
			c.flows()
		}
		if ends := append(c.near.Matches(trunkEnds), c.far.Matches(trunkEnds)...); len(ends) > 0 || !c.connectedSince().Equal(since) {
			t.Errorf("connected since %v, and at first since %v; the trunk: %v", c.connectedSince(), since, ends)
		}
		if joins := c.ana.History().Joins + c.ben.History().Joins; joins != 2 {
			t.Errorf("the peers have joined %d times", joins)
		}
	})
}

// As in Erlang/OTP, a node checks four times in each tick time, so it notices silence up to a quarter later.
func TestSilentDistributionConnectionIsReplaced(t *testing.T) {
	for _, lost := range []string{"both directions", "one direction"} {
		t.Run(lost, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startLinkedCall(t)
				var forgotten sync.Map // the sources and destinations of the connections that the firewall has seen
				near, far, begins := c.near.Host.Simulated, c.far.Host.Simulated, time.Now().Add(time.Second)
				near.Drop(func(p simnet.Packet) bool {
					if p.UDP || p.To.Addr() != far.Addr && (p.From.Addr() != far.Addr || lost == "one direction") {
						return false
					}
					flow := [2]netip.AddrPort{p.From, p.To}
					if time.Now().Before(begins) {
						forgotten.Store(flow, true)
						return false
					}
					_, drops := forgotten.Load(flow)
					return drops
				})
				time.Sleep(time.Until(begins))
				time.Sleep(linkTickTime*5/4 + 1600*time.Millisecond) // a node dials again after up to 1.5 s
				if n := peerOf(c.near.Fjord, c.far.Name); n.State != "up" || !c.connectedSince().After(begins) {
					t.Fatalf("the nodes have no new connection: %+v", n)
				}
				t.Logf("connected again after %v", c.connectedSince().Sub(begins))
				c.WaitTrunks(time.Second)
				c.flows()
			})
		})
	}
}

// A new trunk has the same ports, so the firewall passes UDP again once a node has given up the old one.
func TestSilentTrunkIsReplaced(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startLinkedCall(t)
		c.near.DropUDP(c.far)
		c.far.DropUDP(c.near)
		testkit.Deadline(t, 5*time.Second, "a node closes the trunk", func() bool { return len(c.near.Matches(trunkEnds))+len(c.far.Matches(trunkEnds)) > 0 })
		c.near.Host.Mend()
		c.far.Host.Mend()
		c.WaitTrunks(5 * time.Second)
		c.flows()
	})
}
