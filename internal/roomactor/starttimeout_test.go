package roomactor

import (
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func TestAStartThatTimesOutCanBeRetried(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		n, stalled := start(t), make(chan struct{})
		n.Local.events = func(e room.Event) {
			if _, ok := e.(room.RoomCreated); ok {
				<-stalled
			}
		}
		if _, err := n.Create(t.Context(), room.Config{RoomID: "r"}); !errors.Is(err, room.ErrUnreachable) {
			t.Errorf("got %v", err)
		}
		close(stalled)
		time.Sleep(time.Second)
		_, err := n.Create(t.Context(), room.Config{RoomID: "r"})
		must(t, err)
	})
}
