package cluster

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/room"
)

// SetRemoved announces that this node leaves for good, or takes that back. No node reports a removed
// one as missing, whatever its discovery names, until a node of that name connects again. It returns
// the Fjord nodes that have not confirmed the decision.
func (c *Cluster) SetRemoved(ctx context.Context, removed bool) (unconfirmed []string) {
	if c.node == nil {
		return nil
	}
	return c.admin.SetRemoved(ctx, removed)
}

// IsRemoved reports whether a node has left for good.
func (c *Cluster) IsRemoved(name string) bool { return c.cordons.Set()[name].Removed }

// noteReturn ends the removal of a node that runs again.
func (c *Cluster) noteReturn(name string) {
	if c.IsRemoved(name) {
		c.group.GoOwned("note a node's return", nil, func(context.Context) error {
			c.cordons.SetRemoved(name, false)
			return nil
		})
	}
}

// UnsharedRooms lists the persistent spanning rooms that no node which stays has stored.
func (c *Cluster) UnsharedRooms() []room.ID {
	if c.spanning == nil {
		return nil
	}
	return c.spanning.UnsharedRooms()
}

// StoredStreamsOf lists the stored streams of a node of release 0.4.0, which has no request for
// them but its Elixir API. Earlier releases give ErrUnknownQuestion.
func (c *Cluster) StoredStreamsOf(ctx context.Context, name string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, members.ListLimit+c.Margin())
	defer cancel()
	ids, err := c.client.StoredStreams(ctx, name)
	if errors.Is(err, node.ErrUndef) {
		err = ErrUnknownQuestion
	}
	return ids, err
}
