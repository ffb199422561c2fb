package roomactor

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestQuotaRefusesOnlyNewComponents(t *testing.T) {
	const limit, rooms = 2, 8
	ctx, runs := t.Context(), counter{reports: make(chan string, 8*rooms)}
	n := boot(t, t.TempDir())
	hasVideo := func(o component.Options) bool { return o["audioOnly"] != true }
	n.media, n.kinds = seatsOnly{}, map[string]component.Kind{room.ComponentRecording: component.NewQuota(limit, room.ErrCompositionLimit).Apply(runs, hasVideo)}
	add := func(id string, audioOnly bool) (room.Component, error) {
		return n.AddComponent(ctx, room.ID(id), room.ComponentConfig{Type: room.ComponentRecording, Options: map[string]any{"meetingFile": true, "audioOnly": audioOnly}})
	}
	for _, id := range []string{"0", "1", "2", "3", "4", "5", "6", "7", "first", "audio", "moved", "last"} {
		n.create(t, room.Config{RoomID: room.ID(id), VideoCodec: new("h264")})
	}
	first, err := add("first", false)
	must(t, err)
	if _, err := add("first", false); !errors.Is(err, room.ErrComponentLimit) {
		t.Fatal("a second recording of one room:", err)
	}

	var added atomic.Int32
	var burst sync.WaitGroup
	for i := range rooms {
		burst.Go(func() {
			_, err := add(fmt.Sprint(i), false)
			if err == nil {
				added.Add(1)
			} else if !errors.Is(err, room.ErrCompositionLimit) {
				t.Error(err)
			}
		})
	}
	burst.Wait()
	if added.Load() != limit-1 {
		t.Fatalf("%d of a burst were added, want %d", added.Load(), limit-1)
	}
	_, err = add("audio", true)
	must(t, err)

	_, saved, err := n.SavedComponents(ctx, "first")
	must(t, err)
	saved[0].ID = "moved"
	must(t, n.RestoreComponent(ctx, "moved", saved[0], nil))
	for range limit + 2 {
		<-runs.reports
	}
	must(t, n.DeleteComponent(ctx, "first", first.ID))
	if _, err := add("last", false); !errors.Is(err, room.ErrCompositionLimit) {
		t.Error("beside a restored component:", err)
	}
	must(t, n.DeleteComponent(ctx, "moved", "moved"))
	wait.For(t, "a place is free", func() bool {
		_, err := add("last", false)
		return err == nil
	})
}
