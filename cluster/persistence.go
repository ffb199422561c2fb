package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rooms/roomstore"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/room"
)

// restoreRooms starts the persistent rooms of a node whose rooms do not span. In a cluster it only
// suspends them, and returns the function that starts them.
func (c *Cluster) restoreRooms(ctx context.Context, opts Options) (later func(context.Context) error, err error) {
	local, ok := opts.Local.(*room.Local)
	if !ok || c.spanning != nil {
		return nil, nil
	}
	if c.router != nil {
		later = func(ctx context.Context) error {
			c.router.absence.awaitCluster(ctx, c.explored)
			return nil
		}
	}
	if opts.Store == nil {
		return later, nil
	}
	claimed, err := c.claimRooms(ctx, opts.Store)
	if err != nil {
		return nil, err
	}
	if c.router == nil || claimed.Local == 0 {
		return later, c.restore(ctx, local, opts.Store)
	}
	return func(ctx context.Context) error {
		c.router.absence.awaitCluster(ctx, c.explored)
		return c.restore(ctx, local, opts.Store)
	}, local.Hold()
}

// claimRooms takes this node's share of the rooms that it has stored while its rooms spanned nodes.
func (c *Cluster) claimRooms(ctx context.Context, store *statestore.Store) (roomstore.Claimed, error) {
	name := ""
	if c.node != nil {
		name = c.node.Name()
	}
	rooms := roomstore.Rooms{Store: store}
	claimed, err := rooms.Claim(name, store.ExpiryTime())
	if err = errors.Join(err, rooms.Prune(store.ExpiryTime(), roomrecord.MaxTombstones)); err != nil {
		return claimed, err
	}
	if err := store.Sync(ctx); err != nil && claimed.Taken > 0 { // the node would respond with 404 for them
		return claimed, fmt.Errorf("take over the spanning rooms of %s: %w", store.Path(), err)
	}
	byOwner := map[string]int{}
	for _, x := range claimed.Copies {
		byOwner[x.Owner]++
	}
	for owner, n := range byOwner {
		c.log.Warn("the state file has spanning rooms that their last owner is to serve; if that node is gone for good, "+
			"start this one with FJ_ROOM_ROUTING=spanning or without distribution", "node", owner, "rooms", n)
	}
	if c.router != nil {
		c.router.absence.copies.keep(claimed.Copies)
	}
	return claimed, nil
}

func (c *Cluster) restore(ctx context.Context, local *room.Local, store *statestore.Store) error {
	ids, err := local.Restore(ctx)
	if len(ids) > 0 && err == nil {
		c.log.Info("Restored persistent rooms", "rooms", len(ids), "file", store.Path())
	}
	for _, id := range ids {
		if c.router != nil { // a client may have chosen an id that looks generated
			c.router.custom.Add(id)
		}
	}
	return err
}

// explored reports whether this node has tried all nodes that discovery names, and whether there are any.
func (c *Cluster) explored() (done, named bool) {
	unregistered := func(name string) bool { return !c.router.members.Get(name).Connected }
	return c.exploration.done() && !slices.ContainsFunc(c.Nodes(), unregistered), len(c.Peers()) > 0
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
	case <-c.router.absence.waiting:
	}
}

// recreateAnywhere is recreate for a room of any Fjord node, whatever the routing mode.
func (r *Router) recreateAnywhere(ctx context.Context, cfg room.Config) (room.Created, error) {
	search := r.searching(false)
	existing, err := localrooms.Recreate(ctx, search, cfg)
	if err != nil {
		return room.Created{}, err
	}
	address, err := routed(ctx, search, cfg.RoomID, r.ownAddress, r.client.PeerAddress)
	return room.Created{Room: existing, Address: address}, err
}

func (r *Router) ownAddress() (string, error) { return r.address, nil }

// keepStoringNodes leaves, for a persistent room, the candidates that have a state file. This node stays
// one without a file only if there is no other.
func (p *creation) keepStoringNodes() {
	p.loads = slices.DeleteFunc(slices.Clone(p.loads), func(l Load) bool { return !p.members.Get(l.Node).Info.Stores })
	p.localFailed = p.localFailed || !p.local.Stores && len(p.loads) > 0
}
