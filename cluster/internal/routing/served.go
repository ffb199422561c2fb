package routing

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/cluster/internal/command"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/span"
	"github.com/fjord-media/fjord/room"
)

// ServedRooms are what other nodes reach on this one, in either format.
type ServedRooms interface {
	fishjam.Rooms
	command.Rooms
}

// ServedRooms are the rooms that other nodes reach on this one.
func (r *Router) ServedRooms() ServedRooms {
	spanning, ok := r.locator.(spanningRooms)
	if !ok {
		return r.local
	}
	onward := r.Forwarder
	onward.locator, onward.missing = lastHop{spanning}, nil
	return onwardRooms{&onward, spanning.span}
}

// onwardRooms passes requests on to the owner of a spanning room, for nodes that do not reach it.
type onwardRooms struct {
	*Forwarder
	span *span.Service
}

// errBacklog refuses a request that may have waited out a network partition. Its client got 503
// long ago, and it could undo a change that was acknowledged since.
var errBacklog = fmt.Errorf("the connection has just resumed: %w", room.ErrUnreachable)

func (o onwardRooms) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	if o.span.Startup().ReceivesBacklog(fishjam.Caller(ctx)) {
		return errBacklog
	}
	return o.Forwarder.Moderate(ctx, id, action)
}

func (o onwardRooms) Delete(ctx context.Context, id room.ID) error {
	if o.span.Startup().ReceivesBacklog(fishjam.Caller(ctx)) {
		return errBacklog
	}
	return o.Forwarder.Delete(ctx, id)
}

func (o onwardRooms) List(ctx context.Context) ([]room.Room, error) { return o.local.List(ctx) }

func (o onwardRooms) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	return o.local.Create(ctx, cfg)
}
