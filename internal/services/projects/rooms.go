package projects

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	// deletionsAtOnce is more than one, because a deletion may wait a second for the room's tokens to be void.
	deletionsAtOnce = 64
	// sweepPeriod bounds the life of a room that a node restores or takes over after its project's deletion.
	sweepPeriod = time.Minute
)

// DeleteRooms ends the rooms of a project.
func DeleteRooms(ctx context.Context, rooms room.Operations, id project.ID) error {
	listed, err := rooms.List(project.Only(ctx, id))
	return errors.Join(err, deleteAll(ctx, rooms, listed))
}

func deleteAll(ctx context.Context, rooms room.Operations, listed []room.Room) (failure error) {
	for batch := range slices.Chunk(listed, deletionsAtOnce) {
		var g run.Parallel
		for _, r := range batch {
			g.Go(func() error {
				if err := rooms.Delete(ctx, r.ID); !errors.Is(err, room.ErrNotFound) {
					return err
				}
				return nil
			})
		}
		failure = cmp.Or(failure, g.Wait())
	}
	return failure
}

// EndRooms keeps a node free of the rooms of deleted projects, until ctx is done. The request that has deleted
// one may not have reached this node.
func (r *Registry) EndRooms(ctx context.Context, hosted room.Operations) error {
	changes := r.Changes()
	for {
		var again <-chan time.Time
		if r.projects.HasDeleted() {
			listed, _ := hosted.List(ctx) // it reads memory
			_ = deleteAll(ctx, hosted, slices.DeleteFunc(listed, func(x room.Room) bool { return !r.Deleted(project.Of(x.ID)) }))
			again = time.After(run.Coarse(sweepPeriod)) // also after a failure
		}

		select {
		case <-ctx.Done():
			return nil
		case <-changes:
		case <-again:
		}
	}
}
