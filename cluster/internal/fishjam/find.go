package fishjam

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// Find returns nil if a server has a room, and room.ErrNotFound if it has not.
func (c Client) Find(ctx context.Context, on Remote, id room.ID) error {
	if !on.Fjord {
		return c.do(ctx, on, on.inRooms().rooms, funGet, []byte(id))
	}
	has, err := c.call(ctx, on, moduleFjord, funHas, []byte(id))
	if err == nil && !isAtom(has, "true") && has != etf.Term(true) {
		return room.ErrNotFound
	}
	return err
}

// FindUnprobed is Find for a node of unknown kind. One that speaks no dialect has no rooms.
func (c Client) FindUnprobed(ctx context.Context, name string, id room.ID) error {
	err := c.Find(ctx, Remote{Node: name, Fjord: true}, id)
	for _, d := range Dialects() {
		if errors.Is(err, node.ErrUndef) {
			err = c.Find(ctx, Remote{Node: name, Dialect: d}, id)
		}
	}
	if errors.Is(err, node.ErrUndef) {
		return room.ErrNotFound
	}
	return err
}
