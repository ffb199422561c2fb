package cluster

import (
	"context"

	"github.com/fjord-media/fjord/cluster/internal/command"
	"github.com/fjord-media/fjord/room"
)

// Call implements room.Phones.
func (r *forwarder) Call(ctx context.Context, id room.ID, component string) (room.CallStatus, error) {
	return atOwner(ctx, r, id, func(ctx context.Context, rooms command.Rooms) (room.CallStatus, error) {
		return rooms.Call(ctx, id, component)
	})
}

// SendDTMF implements room.Phones.
func (r *forwarder) SendDTMF(ctx context.Context, id room.ID, component, digits string) error {
	return changeAtOwner(ctx, r, id, func(ctx context.Context, rooms command.Rooms) error {
		return rooms.SendDTMF(ctx, id, component, digits)
	})
}

// Call implements room.Phones.
func (c *capacity) Call(ctx context.Context, id room.ID, component string) (room.CallStatus, error) {
	return room.PhonesOf(c.Local).Call(ctx, id, component)
}

// SendDTMF implements room.Phones.
func (c *capacity) SendDTMF(ctx context.Context, id room.ID, component, digits string) error {
	return room.PhonesOf(c.Local).SendDTMF(ctx, id, component, digits)
}
