package drain

import (
	"context"
	"slices"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
)

// drainedRooms are the rooms as a drain sees them: those that span go on elsewhere.
type drainedRooms struct {
	*roomactor.Local
	opts *Options
}

// Usage also counts the rooms that have only websockets on this node.
func (d drainedRooms) Usage() room.Usage {
	usage := d.Local.Usage()
	usage.Rooms = max(usage.Rooms, min(1, d.opts.Participants.Count()))
	if d.opts.Config.RoomRouting == config.RoutingSpanning {
		rooms, _ := d.opts.Cluster().Remaining(context.Background())
		usage.Rooms = max(usage.Rooms, rooms)
	}
	return usage
}

// Running also sees the peers of other nodes' rooms that have media or a websocket on this node.
func (d drainedRooms) Running(ctx context.Context) bool {
	if d.opts.Participants.Count() > 0 {
		return true
	}
	if d.opts.Config.RoomRouting == config.RoutingSpanning {
		if _, peers := d.opts.Cluster().Remaining(ctx); peers > 0 {
			return true
		}
	}
	rooms, err := d.opts.Cluster().Hosted().List(ctx)
	return err != nil || slices.ContainsFunc(rooms, runsAnything)
}

// cannotResume has the rooms with a client that this node's stop would disconnect for good.
func (d drainedRooms) cannotResume() map[room.ID]bool {
	ids := d.RoomsThatCannotResume()
	for id := range d.opts.Cluster().SocketsThatCannotResume() {
		ids[id] = true
	}
	return ids
}

func runsAnything(r room.Room) bool {
	return len(r.Components) > 0 || slices.ContainsFunc(r.Peers, func(p room.Peer) bool { return p.Status == room.Connected })
}

func (d drainedRooms) WaitsFor(ctx context.Context) []string { return d.opts.Cluster().WaitsFor(ctx) }

func (d drainedRooms) StopAll(ctx context.Context, crashed bool) error {
	d.opts.Cluster().Evacuate(crashed)
	return d.Local.StopAll(ctx, crashed)
}

// persistentRooms are those that only this node's state file has.
func (d drainedRooms) persistentRooms() []room.ID {
	if d.opts.Spans {
		return d.opts.Cluster().UnsharedRooms()
	}
	return d.PersistentRooms()
}
