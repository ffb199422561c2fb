package localrooms

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/room"
)

// AddComponent validates the options, because requests of REST and of other nodes both pass here.
func (c *Rooms) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	err := cfg.CheckLimits()
	if err == nil {
		cfg.Options, err = room.ReadComponentOptions(cfg.Type, cfg.Options)
	}
	switch {
	case err == nil:
		return c.Local.AddComponent(ctx, id, cfg)
	case !c.Holds(id): // as in REST, this fault comes first
		err = room.ErrNotFound
	}
	return room.Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
}

// Call implements room.Phones.
func (c *Rooms) Call(ctx context.Context, id room.ID, component string) (room.CallStatus, error) {
	return room.PhonesOf(c.Local).Call(ctx, id, component)
}

// SendDTMF implements room.Phones.
func (c *Rooms) SendDTMF(ctx context.Context, id room.ID, component, digits string) error {
	return room.PhonesOf(c.Local).SendDTMF(ctx, id, component, digits)
}
