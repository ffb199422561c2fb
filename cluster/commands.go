package cluster

import (
	"context"
	"maps"

	"github.com/fjord-media/fjord/cluster/internal/command"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
)

// servedRooms are what other nodes reach on this one, in either format.
type servedRooms interface {
	fishjam.Rooms
	command.Rooms
}

// withCommands adds the request that serves the commands of other nodes.
func withCommands(rooms command.Rooms, others members.Handlers) members.Handlers {
	all := members.Handlers{command.Request: func(ctx context.Context, request []byte) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, fishjam.ServeLimit)
		defer cancel()
		return command.Serve(ctx, rooms, request)
	}}
	maps.Copy(all, others)
	return all
}
