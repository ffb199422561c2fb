package phones

import (
	"context"
	"testing"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
)

type createdRooms struct {
	room.Service
	byID map[room.ID]room.Room
}

func (c createdRooms) Get(_ context.Context, id room.ID) (room.Room, error) {
	if r, ok := c.byID[id]; ok {
		return r, nil
	}
	return room.Room{}, room.ErrNotFound
}

func (c createdRooms) Create(_ context.Context, cfg room.Config) (room.Created, error) {
	c.byID[cfg.RoomID] = room.Room{ID: cfg.RoomID, Config: cfg}
	return room.Created{Room: c.byID[cfg.RoomID]}, nil
}

func TestReturnedRoomIDMeansTheSameRoom(t *testing.T) {
	const name = "call_+15550111_abc"
	id := room.IDOfName("", name)
	for _, requests := range [][]string{{name, string(id)}, {string(id), name}} {
		created := createdRooms{byID: map[room.ID]room.Room{}}
		all := Rooms(func() rooms.Rooms { return rooms.Rooms{Service: created} })
		for _, given := range requests {
			if err := all.Ensure(t.Context(), given, nil); err != nil || all.ID(given) != id {
				t.Errorf("%s has the id %s, want %s: %v", given, all.ID(given), id, err)
			}
		}
		if len(created.byID) != 1 || created.byID[id].ID != id {
			t.Errorf("%q have created %v", requests, created.byID)
		}
	}
	if room.IDOfName("", string(id)) == id {
		t.Error("a token with the id as its room's name would open the room")
	}
}

func TestRoomOfACallTakesTheDefaults(t *testing.T) {
	created := createdRooms{byID: map[room.ID]room.Room{}}
	all := Rooms(func() rooms.Rooms { return rooms.Rooms{Service: created, Defaults: rooms.Defaults{MaxParticipants: 3}} })
	if err := all.Ensure(t.Context(), "call", nil); err != nil {
		t.Fatal(err)
	}
	if limit := created.byID["call"].Config.MaxPeers; limit == nil || *limit != 3 {
		t.Errorf("the limit is %v", limit)
	}
}
