package cluster

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/node"
)

// visibility is how this node appears to others, and which of them it connects to.
type visibility struct {
	hidden         bool // BEAM nodes do not list it in nodes()
	hiddenFromBEAM bool // it is hidden, and Fjord nodes are members all the same
	noConnectAll   bool
}

func visibilityOf(opts Options) visibility {
	hidden := opts.Node != nil && opts.Node.Hidden()
	return visibility{hidden: hidden, hiddenFromBEAM: hidden && opts.Node.Mesh(), noConnectAll: opts.NoConnectAll}
}

// neighboursOf lists the nodes to connect to because a connected node knows them. It also
// probes a member of unknown kind.
func (c *Cluster) neighboursOf(ctx context.Context, name string) (mesh.Neighbours, error) {
	c.client.StartProbe(name)
	link, up := c.links.Find(name)
	switch {
	case !up, c.noConnectAll:
		return mesh.Neighbours{}, nil
	case link.Mesh:
		members, err := c.client.Members(ctx, name)
		return mesh.Neighbours{Nodes: members}, err
	}
	nodes, err := c.client.Nodes(ctx, name)
	if err != nil || !c.hiddenFromBEAM {
		return mesh.Neighbours{Nodes: nodes}, err
	}
	// Hidden Fjord nodes that were each given only a node of the application meet this way.
	fjords, err := c.client.HiddenFjords(ctx, name, func(other string) bool {
		_, connected := c.links.Find(other)
		return connected || other == c.node.Name()
	})
	if err != nil { // older Fjord nodes do not serve erpc:multicall
		c.log.Debug("could not list the hidden Fjord nodes of a node", "node", name, "error", err)
	}
	return mesh.Neighbours{Nodes: fjords, Applications: nodes}, nil
}

// identifyNonMember finds out in the background whether a node that this hidden node is
// connected to is a media server. If so, the operator probably expects them to share rooms.
func (c *Cluster) identifyNonMember(ev node.NodeEvent) {
	delays := []time.Duration{0, members.ProbeSoon, members.ProbeAgain}
	if ev.PeerHidden { // a tool, or a Fjord node that dials only after it has started
		delays = delays[:1]
	}
	c.group.GoOwned("probe", nil, func(ctx context.Context) error {
		for _, delay := range delays {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(delay):
			}
			if link, up := c.links.Find(ev.Node); !up || link.ID != ev.Link {
				return nil // a call would connect again
			}
			if kind := c.client.ServerKind(ctx, ev.Node); kind != "" {
				c.log.Warn("this node is hidden from a media server, so they share no rooms or notifications", "node", ev.Node, "kind", kind)
				c.links.SetServer(ev.Node, ev.Link, kind)
				return nil
			}
		}
		return nil
	})
}
