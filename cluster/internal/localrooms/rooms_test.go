package localrooms

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// countingLocal only creates rooms.
type countingLocal struct {
	Local
	mu    sync.Mutex
	rooms map[room.ID]bool
}

func (l *countingLocal) Create(_ context.Context, cfg room.Config) (room.Created, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms[cfg.RoomID] {
		return room.Created{}, room.ErrExists
	}
	l.rooms[cfg.RoomID] = true
	return room.Created{}, nil
}

// Many creations at once never exceed the limit, and fill it.
func TestLimitHoldsUnderLoad(t *testing.T) {
	local := &countingLocal{rooms: map[room.ID]bool{}}
	c := New(Options{Local: local, Limits: Limits{Rooms: 50}})
	var wg sync.WaitGroup
	for range 200 {
		wg.Go(func() {
			if _, err := c.Create(t.Context(), room.Config{}); err != nil && !errors.Is(err, room.ErrDraining) {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if n := len(local.rooms); n != 50 {
		t.Errorf("%d rooms", n)
	}
}

// A creation that fails releases its reservation.
func TestFailedCreationHoldsNoSeat(t *testing.T) {
	local := &countingLocal{rooms: map[room.ID]bool{}}
	c := New(Options{Local: local, Limits: Limits{Rooms: 2}})
	for range 5 {
		if _, err := c.Create(t.Context(), room.Config{RoomID: "one"}); err != nil && !errors.Is(err, room.ErrExists) {
			t.Fatal(err)
		}
	}
	if _, err := c.Create(t.Context(), room.Config{}); err != nil {
		t.Error(err)
	}
}
