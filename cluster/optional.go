package cluster

import (
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/routing"
	"github.com/fjord-media/fjord/cluster/internal/span"
	"github.com/fjord-media/fjord/room"
)

// optionalRooms are the interfaces that callers find on a service of rooms by a type assertion. A service
// that loses one of these methods still compiles as Rooms, and silently lacks the feature.
type optionalRooms interface {
	room.Lives
	room.Moderator
	room.Phones
	room.PeerRemover
}

var (
	_ optionalRooms = (*room.Local)(nil)
	_ optionalRooms = (*span.Rooms)(nil)
	_ optionalRooms = (*localrooms.Rooms)(nil)
	_ optionalRooms = (*Router)(nil)
	_ optionalRooms = (*routing.Anywhere)(nil)

	_ localrooms.TokenTimer = (*room.Local)(nil)
	_ localrooms.TokenTimer = (*span.Rooms)(nil)

	_ room.RegionLister = (*localrooms.Rooms)(nil)
	_ room.RegionLister = (*Router)(nil)
)
