package routing

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
)

// ServedRooms are what other nodes reach on this one, in either format.
type ServedRooms interface {
	room.Service
	room.Operations
}

// ServedRooms are the rooms that other nodes reach on this one.
func (r *Router) ServedRooms() ServedRooms {
	spanning, ok := r.locator.(spanningRooms)
	if !ok {
		return guardedRooms{r.local, r}
	}
	onward := r.Forwarder
	onward.locator, onward.missing = lastHop{spanning}, nil
	return guardedRooms{onwardRooms{&onward}, r}
}

// RefuseBacklog returns room.ErrUnreachable for a request that may have waited out a network partition or a pause
// of this node. Its client got 503 long ago, and it names its room only by an id. So it could undo a change
// that was acknowledged since, or hit a later room.
func (r *Router) RefuseBacklog(from string) error {
	receivesBacklog := r.members.ReceivesBacklog
	if spanning, ok := r.locator.(spanningRooms); ok {
		receivesBacklog = spanning.span.Startup().ReceivesBacklog
	}

	if receivesBacklog(from) {
		return fmt.Errorf("the connection has just resumed: %w", room.ErrUnreachable)
	}
	return nil
}

// guardedRooms refuse a backlog of the requests that change a room as a whole.
type guardedRooms struct {
	ServedRooms
	router *Router
}

func (g guardedRooms) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	if err := g.router.RefuseBacklog(fishjam.Caller(ctx)); err != nil {
		return err
	}
	return g.ServedRooms.Moderate(ctx, id, action)
}

func (g guardedRooms) Delete(ctx context.Context, id room.ID) error {
	if err := g.router.RefuseBacklog(fishjam.Caller(ctx)); err != nil {
		return err
	}
	return g.ServedRooms.Delete(ctx, id)
}

func (g guardedRooms) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	if err := g.router.RefuseBacklog(fishjam.Caller(ctx)); err != nil {
		return room.Component{}, err
	}
	return g.ServedRooms.AddComponent(ctx, id, cfg)
}

// onwardRooms passes requests on to the owner of a spanning room, for nodes that do not reach it.
type onwardRooms struct{ *Forwarder }

func (o onwardRooms) List(ctx context.Context) ([]room.Room, error) { return o.local.List(ctx) }

func (o onwardRooms) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	return o.local.Create(ctx, cfg)
}
