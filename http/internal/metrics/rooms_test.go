package metrics

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

type noStats struct{}

func (noStats) Usage() room.Usage       { return room.Usage{Rooms: 2} }
func (noStats) ReplacesJellyfish() bool { return false }
func (noStats) Links() []LinkStats      { return nil }

func TestMeter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMeter()
		m.Notify(room.PeerAdded{ID: "unknown"})
		m.Notify(room.RoomCreated{ID: "a"})
		m.Notify(room.PeerAdded{ID: "a"})
		m.Notify(room.PeerAdded{ID: "a"})
		m.Notify(room.PeerConnected{ID: "a"})
		time.Sleep(10 * time.Second)
		m.Notify(room.PeerCrashed{ID: "a"})
		time.Sleep(10 * time.Second)
		m.Notify(room.PeerDisconnected{ID: "a"})
		check := func(peers int, peerTime time.Duration) {
			t.Helper()
			list := m.snapshot(time.Now())
			if len(list) != 1 || list[0].peers != peers || list[0].peerTime != peerTime || list[0].connects != 1 ||
				list[0].disconnects != 1 || list[0].breakups != 1 {
				t.Errorf("%+v", list)
			}
		}
		check(1, 30*time.Second)
		m.Notify(room.RoomCrashed{ID: "a"})
		time.Sleep(9 * time.Minute)
		check(0, 30*time.Second)
		time.Sleep(2 * time.Minute)
		if list := m.snapshot(time.Now()); len(list) != 0 {
			t.Errorf("still there: %+v", list)
		}
		for i := range 3 * maxEnded {
			m.Notify(room.RoomCreated{ID: room.ID(fmt.Sprint(i))})
			m.Notify(room.RoomDeleted{ID: room.ID(fmt.Sprint(i))})
		}
		if n := len(m.snapshot(time.Now())); n != maxEnded {
			t.Errorf("%d ended rooms", n)
		}
	})
}
