package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/absence"
	"github.com/fjord-media/fjord/internal/roomactor"
)

// restoreRooms is absence.Restorer.Begin. The replica restores spanning rooms itself.
func (c *Cluster) restoreRooms(ctx context.Context, opts Options) (later func(context.Context) error, err error) {
	local, ok := opts.Local.(*roomactor.Local)
	if !ok || c.spanning != nil {
		return nil, nil
	}
	r := absence.Restorer{Rooms: local, Store: opts.Store, Explored: c.explored, Log: c.log}
	if c.node != nil {
		r.Self, r.Reconciler = c.node.Name(), c.absence
	}
	return r.Begin(ctx)
}

// explored reports whether this node has tried all nodes that discovery names, and whether there are any.
func (c *Cluster) explored() (done, named bool) {
	unregistered := func(name string) bool { return !c.members.Get(name).Connected }
	return c.exploration.Done() && !slices.ContainsFunc(c.Nodes(), unregistered), len(c.Peers()) > 0
}

// restoreInBackground runs the function of restoreRooms. Until it ends,
// requests about the stored rooms get room.ErrSuspended.
func (c *Cluster) restoreInBackground(restore func(context.Context) error) {
	c.restored = make(chan struct{})
	c.group.Go("restore rooms", func(ctx context.Context) error {
		defer close(c.restored)
		if err := restore(ctx); err != nil && ctx.Err() == nil {
			c.fail(fmt.Errorf("restore rooms: %w", err))
		}
		return nil
	})
}

// AwaitRestored waits until the persistent rooms run, but only briefly for other nodes.
func (c *Cluster) AwaitRestored(ctx context.Context) {
	if c.restored == nil {
		return
	}
	select {
	case <-c.restored:
	case <-ctx.Done():
	case <-c.absence.Waiting:
	}
}
