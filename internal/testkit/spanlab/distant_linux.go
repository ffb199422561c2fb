package spanlab

import (
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// AddDistantClients adds a machine that reaches the nodes and the balancer over an emulated link.
func (c *Cluster) AddDistantClients(shape netem.Shape) *testkit.Host {
	c.t.Helper()
	return c.lab.AddBehindLink("10.77.0.10/24", shape)
}
