package spanlab

import (
	"fmt"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// AddDistantClients adds a machine that reaches the nodes and the balancer over an emulated link.
func (c *Cluster) AddDistantClients(shape netem.Shape) *testkit.Host {
	c.t.Helper()
	return c.lab.AddBehindLink(distantRouter+"/24", shape)
}

// AddClients adds a further machine for clients, with a number from 1 on. A simulation can shape its links.
func (c *Cluster) AddClients(number int) *testkit.Host {
	c.t.Helper()
	return c.lab.AddHost(fmt.Sprintf("10.77.0.%d/24", 100+number))
}

const distantRouter = "10.77.0.10"

// UnplugForGood is Unplug that also cuts a node off the distant clients.
func (c *Cluster) UnplugForGood(n *Node) {
	n.Host.Nft(`table inet distant {
		chain in { type filter hook input priority 0; ip saddr ` + distantRouter + ` drop; }
		chain out { type filter hook output priority 0; ip daddr ` + distantRouter + ` drop; }
	}
`)
	c.Unplug(n)
}

// SetLinks shapes the links between all nodes of a simulated cluster, in both directions.
func (c *Cluster) SetLinks(shape netem.Shape) {
	c.links = &shape
	for _, n := range c.Nodes {
		for _, other := range c.Others(n) {
			n.Host.Simulated.SetLink(other.Host.Simulated, shape)
		}
	}
}
