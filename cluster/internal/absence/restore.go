package absence

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rooms/roomstore"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/room"
)

// Restorer starts the persistent rooms of a node whose rooms do not span.
type Restorer struct {
	Self       string      // "" on a standalone node
	Reconciler *Reconciler // nil on a standalone node
	Rooms      *room.Local
	Store      *statestore.Store // nil: none
	// Explored reports whether the node has tried all nodes that discovery names, and whether there are any.
	Explored func() (done, named bool)
	Log      *slog.Logger
}

// Begin starts the rooms. In a cluster it only suspends them, and returns the function that starts them.
func (r Restorer) Begin(ctx context.Context) (later func(context.Context) error, err error) {
	if r.Reconciler != nil {
		later = func(ctx context.Context) error {
			r.Reconciler.awaitCluster(ctx, r.Explored)
			return nil
		}
	}
	if r.Store == nil {
		return later, nil
	}
	claimed, err := r.claimRooms(ctx)
	if err != nil {
		return nil, err
	}
	if r.Reconciler == nil || claimed.Local == 0 {
		return later, r.restore(ctx)
	}
	return func(ctx context.Context) error {
		r.Reconciler.awaitCluster(ctx, r.Explored)
		return r.restore(ctx)
	}, r.Rooms.Hold()
}

// claimRooms takes this node's share of the rooms that it has stored while its rooms spanned nodes.
func (r Restorer) claimRooms(ctx context.Context) (roomstore.Claimed, error) {
	rooms := roomstore.Rooms{Store: r.Store}
	claimed, err := rooms.Claim(r.Self, r.Store.ExpiryTime())
	if err = errors.Join(err, rooms.Prune(r.Store.ExpiryTime(), roomrecord.MaxTombstones)); err != nil {
		return claimed, err
	}
	if err := r.Store.Sync(ctx); err != nil && claimed.Taken > 0 { // the node would respond with 404 for them
		return claimed, fmt.Errorf("take over the spanning rooms of %s: %w", r.Store.Path(), err)
	}
	byOwner := map[string]int{}
	for _, x := range claimed.Copies {
		byOwner[x.Owner]++
	}
	for owner, n := range byOwner {
		r.Log.Warn("the state file has spanning rooms that their last owner is to serve; if that node is gone for good, "+
			"start this one with FJ_ROOM_ROUTING=spanning or without distribution", "node", owner, "rooms", n)
	}
	if r.Reconciler != nil {
		r.Reconciler.Copies.keep(claimed.Copies)
	}
	return claimed, nil
}

func (r Restorer) restore(ctx context.Context) error {
	ids, err := r.Rooms.Restore(ctx)
	if len(ids) > 0 && err == nil {
		r.Log.Info("Restored persistent rooms", "rooms", len(ids), "file", r.Store.Path())
	}
	for _, id := range ids {
		if r.Reconciler != nil { // a client may have chosen an id that looks generated
			r.Reconciler.Custom.Add(id)
		}
	}
	return err
}
