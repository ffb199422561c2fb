package cluster

import (
	"context"
	"maps"

	"github.com/fjord-media/fjord/cluster/internal/command"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
)

// roomsOn returns the rooms of another node, in the format that it understands.
func roomsOn(client fishjam.Client, on fishjam.Remote) command.Rooms {
	if !on.Commands {
		return client.Rooms(on)
	}
	return command.Client(func(ctx context.Context, request []byte) ([]byte, error) {
		return client.Ask(ctx, on.Node, command.Request, request)
	})
}

// servedRooms are what other nodes reach on this one, in either format.
type servedRooms interface {
	fishjam.Rooms
	command.Rooms
}

// withCommands adds the request that serves the commands of other nodes.
func withCommands(rooms command.Rooms, others Questions) Questions {
	all := Questions{command.Request: func(ctx context.Context, request []byte) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, fishjam.ServeLimit)
		defer cancel()
		return command.Serve(ctx, rooms, request)
	}}
	maps.Copy(all, others)
	return all
}
