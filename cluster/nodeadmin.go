package cluster

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/cluster/internal/nodeadmin"
	"github.com/fjord-media/fjord/room"
)

// What operators are told of other nodes.
type (
	NodeReport   = nodeadmin.NodeReport   // all that is known of one other node
	CordonStatus = nodeadmin.CordonStatus // the cordon of one node
)

// ErrCordonRefused marks a cordon that cannot be set. The error that wraps it gives the reason.
var ErrCordonRefused = nodeadmin.ErrCordonRefused

// Report lists all known nodes, linked or not, by name. With ask the members are
// asked for their usage, which takes up to half a second, or twice that when one has just joined.
func (c *Cluster) Report(ctx context.Context, ask bool) []NodeReport {
	if c.node == nil {
		return nil
	}
	return c.admin.Report(ctx, ask)
}

// Cordon makes all Fjord nodes stop placing rooms on a node. Errors: ErrUnknownNode, ErrCordonRefused.
func (c *Cluster) Cordon(ctx context.Context, typed string) (CordonStatus, error) {
	if c.node == nil {
		return CordonStatus{}, fmt.Errorf("%w: this node is not in a cluster; to stop new rooms here, use fjord drain", ErrCordonRefused)
	}
	return c.admin.Cordon(ctx, typed)
}

// Uncordon lifts a cordon. It records the decision even if this node knows of no cordon, because
// the other side of a network partition may have one. Error: ErrUnknownNode.
func (c *Cluster) Uncordon(ctx context.Context, typed string) (CordonStatus, error) {
	if c.node == nil {
		return CordonStatus{}, nodeadmin.ErrStandalone
	}
	return c.admin.Uncordon(ctx, typed)
}

// CordonStatus reports on a node's cordon and its remaining rooms. Error: ErrUnknownNode.
func (c *Cluster) CordonStatus(ctx context.Context, typed string) (CordonStatus, error) {
	if c.node == nil {
		return CordonStatus{}, nodeadmin.ErrStandalone
	}
	return c.admin.CordonStatus(ctx, typed)
}

// Cordoned lists the cordoned nodes, connected or not, sorted.
func (c *Cluster) Cordoned() []string { return c.cordons.Set().Names() }

// CordonFileError is the last failure to read or write Options.CordonFile, or nil.
func (c *Cluster) CordonFileError() error { return c.cordons.FileError() }

// Usage is the load of this node, and whether it takes new rooms.
func (c *Cluster) Usage() (u room.Usage, refuses bool) { return c.local.Usage(), c.local.Refuses() }
