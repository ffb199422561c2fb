package room

import (
	"errors"
	"testing"
	"time"
)

func TestAStartThatTimesOutCanBeRetried(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		n, stalled := start(t), make(chan struct{})
		n.Local.events = func(e Event) {
			if _, ok := e.(RoomCreated); ok {
				<-stalled
			}
		}
		if _, err := n.Create(t.Context(), Config{RoomID: "r"}); !errors.Is(err, ErrUnreachable) {
			t.Errorf("got %v", err)
		}
		close(stalled)
		time.Sleep(time.Second)
		_, err := n.Create(t.Context(), Config{RoomID: "r"})
		must(t, err)
	})
}
