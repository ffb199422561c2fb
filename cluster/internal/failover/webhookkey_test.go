package failover

import (
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Survivors agree on the key of a crash. A later crash under the same room id has another.
func TestKeysOfLostRooms(t *testing.T) {
	var last *room.LostRoomError
	survivor := func() *Webhooks {
		return NewWebhooks(func(_ string, e room.Event) bool {
			crash, _ := e.(room.RoomCrashed)
			last, _ = errors.AsType[*room.LostRoomError](crash.Reason)
			return true
		}, nil)
	}
	x, now := Room{"dead", "r", "http://backend"}, time.Now()
	lose := func(w *Webhooks, creation uint32) string {
		now = now.Add(time.Minute)
		w.Lost(x, creation, now)
		if w.SendDue(now.Add(webhookWait), 0); !last.At.Equal(now) || room.EndReason(last) != room.NodeLost {
			t.Errorf("%v at %v", last, last.At)
		}
		return last.Key
	}
	a, b := survivor(), survivor()
	first := lose(a, 1)
	if other := lose(b, 1); other != first {
		t.Errorf("keys %q and %q", first, other)
	}
	if lose(a, 2) == first {
		t.Error("a restarted node's room has the same key")
	}
	if b.Back(x, now); lose(b, 1) == first {
		t.Error("a room that returned has the same key")
	}
}
