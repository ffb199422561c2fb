package roomactor

import (
	"context"
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// counter reports what each run restores and how it ends. It saves 1 more at its start, and 10 more at its end.
type counter struct {
	idle
	reports chan string
}

func (c counter) Run(ctx context.Context, s *component.Seat, _ component.Options) error {
	n := 0
	orderly, _ := s.TakeOver()
	s.Restore(&n)
	s.Save(n + 1)
	c.reports <- fmt.Sprint(n, orderly, s.OriginIDs())
	<-ctx.Done()
	s.Save(n + 11)
	c.reports <- fmt.Sprint("suspended ", s.Suspended())
	return nil
}

func withCounter(t *testing.T) (n *node, expect func(string)) {
	t.Helper()
	n, c := boot(t, t.TempDir()), counter{reports: make(chan string, 8)}
	n.media, n.kinds = seatsOnly{}, map[string]component.Kind{room.ComponentRecording: c}
	n.create(t, room.Config{RoomID: "r", Persistent: true, VideoCodec: new("h264")})
	return n, func(want string) {
		t.Helper()
		if got := <-c.reports; got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func TestComponentContinues(t *testing.T) {
	ctx := t.Context()
	a, atA := withCounter(t)
	c, err := a.AddComponent(ctx, "r", room.ComponentConfig{Type: room.ComponentRecording, Options: map[string]any{"subscribeMode": "manual"}})
	must(t, err)
	atA("0 false []")
	must(t, a.Subscribe(ctx, "r", c.ID, []string{"ana"}))
	onDisk, err := a.disk().Local()
	must(t, err)
	if got := onDisk[0].Running().List[0]; string(got.State) != "1" || got.Final {
		t.Errorf("a crash would leave %+v", got)
	}

	must(t, a.StopAll(ctx, false))
	atA("suspended true")
	a.Drain(false)
	atA("11 true [ana]")

	b, atB := withCounter(t)
	_, saved, err := a.SavedComponents(ctx, "r")
	must(t, err)
	release := func() (room.StoredComponent, error) { return a.SuspendComponent(ctx, "r", c.ID) }
	must(t, b.RestoreComponent(ctx, "r", saved[0], release))
	atA("suspended true")
	atB("22 true [ana]")
	must(t, b.DeleteComponent(ctx, "r", c.ID))
	atB("suspended false")

	must(t, b.RestoreComponent(ctx, "r", saved[0], func() (room.StoredComponent, error) { return room.StoredComponent{}, room.ErrUnreachable }))
	atB("12 false [ana]")

	// The previous run has ended by itself, so no other follows.
	late, _ := withCounter(t)
	must(t, late.RestoreComponent(ctx, "r", saved[0], release))
	wait.For(t, "the component has finished", func() bool {
		r, err := late.Get(ctx, "r")
		return err == nil && len(r.Components) == 0
	})
}

func TestEgressReplacesARecordingThatYields(t *testing.T) {
	n, _ := withCounter(t)
	must(t, n.RestoreComponent(t.Context(), "r", room.StoredComponent{ID: "old", Config: room.ComponentConfig{Type: room.ComponentRecording}, Replaceable: true}, nil))
	added, err := n.AddComponent(t.Context(), "r", room.ComponentConfig{Type: room.ComponentRecording, Options: map[string]any{component.EgressOption: "{}", "filePath": "talk"}})
	must(t, err)
	shown, _, err := n.SavedComponents(t.Context(), "r")
	if err != nil || len(shown) != 1 || shown[0].ID != added.ID {
		t.Errorf("the room has %+v: %v", shown, err)
	}
}

// rejected is a kind whose server refuses it by now.
type rejected struct{ idle }

func (rejected) Check(o component.Options) (map[string]any, error) {
	if o[component.RestoredOption] == true {
		return map[string]any{}, nil
	}
	return nil, component.ErrS3Settings
}

func TestCheckKnowsARestoredComponent(t *testing.T) {
	n, _ := withCounter(t)
	n.kinds[room.ComponentRecording] = rejected{}
	config := room.ComponentConfig{Type: room.ComponentRecording, Options: map[string]any{}}
	if _, err := n.AddComponent(t.Context(), "r", config); err == nil {
		t.Error("a new component is added")
	}

	must(t, n.RestoreComponent(t.Context(), "r", room.StoredComponent{ID: "c", Config: config}, nil))
	_, saved, err := n.SavedComponents(t.Context(), "r")
	must(t, err)
	if len(saved) != 1 || saved[0].Config.Options[component.RestoredOption] != nil {
		t.Errorf("the room has %+v", saved)
	}
}
