package component_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// lab is a node's rooms with real media and components that a test makes.
type lab struct {
	*roomactor.Local
	t *testing.T

	mu     sync.Mutex
	events []string
}

func newLab(t *testing.T, kinds map[string]component.Kind) *lab {
	t.Helper()
	sys, err := actor.Start(context.Background(), "components", nil)
	if err != nil {
		t.Fatal(err)
	}
	media := sfupeer.NewLab(t)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
		defer cancel()
		if err := sys.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	l := &lab{t: t}
	l.Local = roomactor.NewLocal(roomactor.LocalOptions{System: sys, Media: roomactor.AdaptSFU(media.Engine, nil), Components: kinds, Events: l.note})
	if _, err := sys.Supervise(l.SupervisorSpec()); err != nil {
		t.Fatal(err)
	}
	return l
}

func (l *lab) note(e room.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, fmt.Sprintf("%T", e))
}

func (l *lab) count(event string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.events {
		if e == event {
			n++
		}
	}
	return n
}

func (l *lab) room() room.ID {
	l.t.Helper()
	codec := "h264"
	created, err := l.Create(l.t.Context(), room.Config{VideoCodec: &codec})
	if err != nil {
		l.t.Fatal(err)
	}
	return created.Room.ID
}

func (l *lab) until(what string, ok func() bool) {
	l.t.Helper()
	if _, ok := wait.Poll(ok); !ok {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.t.Fatalf("%s: not within %s; events: %v", what, wait.Timeout, l.events)
	}
}

func (l *lab) components(id room.ID) []room.Component {
	r, err := l.Get(l.t.Context(), id)
	if err != nil {
		l.t.Fatal(err)
	}
	return r.Components
}

// kind is a component that does what its function says.
type kind func(ctx context.Context, s *component.Seat) error

func (kind) Check(component.Options) (map[string]any, error) {
	return map[string]any{"state": "new"}, nil
}
func (k kind) Run(ctx context.Context, s *component.Seat, _ component.Options) error {
	return k(ctx, s)
}

func publish(s *component.Seat) {
	if _, err := s.Publish(sfu.TrackConfig{Kind: sfu.Audio, Codec: "opus", ClockRate: 48000}); err != nil {
		panic(err)
	}
}

// TestComponentsEndAlone: whatever goes wrong in a component, it is told of once, and
// nobody else notices.
func TestComponentsEndAlone(t *testing.T) {
	wait := func(ctx context.Context, _ *component.Seat) error { <-ctx.Done(); return nil }
	for name, c := range map[string]struct {
		run     kind
		crashes int
	}{
		"error":    {func(context.Context, *component.Seat) error { return errors.New("no good") }, 1},
		"panic":    {func(context.Context, *component.Seat) error { panic("no good") }, 1},
		"finished": {func(context.Context, *component.Seat) error { return nil }, 0},
		"panic of a callback": {func(ctx context.Context, s *component.Seat) error {
			s.Guard("callback", func() { panic("no good") })
			return wait(ctx, s)
		}, 1},
		"failure of a part": {func(ctx context.Context, s *component.Seat) error {
			s.Go("part", func(context.Context) error { return errors.New("no good") })
			return wait(ctx, s)
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, map[string]component.Kind{
				"file": kind(func(ctx context.Context, s *component.Seat) error { publish(s); return c.run(ctx, s) }),
				"sip":  kind(func(ctx context.Context, s *component.Seat) error { publish(s); return wait(ctx, s) }),
			})
			id := l.room()
			for _, kind := range []string{"sip", "file"} {
				if _, err := l.AddComponent(t.Context(), id, room.ComponentConfig{Type: kind}); err != nil {
					t.Fatal(err)
				}
			}
			l.until("it is gone", func() bool { return len(l.components(id)) == 1 })
			l.until("the other one publishes", func() bool { return len(l.components(id)[0].Tracks) == 1 })
			if err := l.Delete(t.Context(), id); err != nil {
				t.Fatal(err)
			}
			// The room reports a crash after it has removed the component, but before its own end.
			if n := l.count("room.ComponentCrashed"); n != c.crashes {
				t.Errorf("told of %d crashes, want %d", n, c.crashes)
			}
			if added, removed := l.count("room.TrackAdded"), l.count("room.TrackRemoved"); added != removed {
				t.Errorf("%d tracks were added, %d removed", added, removed)
			}
		})
	}
}

// TestComponentThatDoesNotEnd is left behind, and its room ends without it.
func TestComponentThatDoesNotEnd(t *testing.T) {
	release := make(chan struct{})
	defer close(release)
	l := newLab(t, map[string]component.Kind{"file": kind(func(_ context.Context, s *component.Seat) error {
		publish(s)
		<-release
		return nil
	})})
	id := l.room()
	if _, err := l.AddComponent(t.Context(), id, room.ComponentConfig{Type: "file"}); err != nil {
		t.Fatal(err)
	}
	l.until("it publishes", func() bool { return len(l.components(id)[0].Tracks) == 1 })
	if err := l.Delete(t.Context(), id); err != nil {
		t.Error(err)
	}
	if n := l.count("room.RoomDeleted"); n != 1 {
		t.Errorf("told %d times of the room's end", n)
	}
}

// TestComponentLimits: of many requests at once, one succeeds; what a room does not take
// is refused.
func TestComponentLimits(t *testing.T) {
	run := kind(func(ctx context.Context, s *component.Seat) error {
		s.Set("playable", true)
		s.Tell(component.Playable)
		<-ctx.Done()
		return nil
	})
	l := newLab(t, map[string]component.Kind{"hls": run, "file": run})
	id := l.room()
	errs := make(chan error, 50)
	var all sync.WaitGroup
	for range cap(errs) {
		all.Go(func() {
			_, err := l.AddComponent(t.Context(), id, room.ComponentConfig{Type: "hls"})
			errs <- err
		})
	}
	all.Wait()
	close(errs)
	refused := 0
	for err := range errs {
		if errors.Is(err, room.ErrComponentLimit) {
			refused++
		} else if err != nil {
			t.Error(err)
		}
	}
	if refused != cap(errs)-1 {
		t.Errorf("%d were refused", refused)
	}
	l.until("it is playable", func() bool {
		return l.components(id)[0].Properties["playable"] == true && l.count("room.HLSPlayable") == 1
	})
	plain, err := l.Create(t.Context(), room.Config{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.AddComponent(t.Context(), plain.Room.ID, room.ComponentConfig{Type: "hls"}); !errors.Is(err, room.ErrComponentCodec) {
		t.Errorf("without the codec: %v", err)
	}
	first := l.components(id)[0].ID
	if err := l.Subscribe(t.Context(), id, first, nil); !errors.Is(err, room.ErrSubscribeMode) {
		t.Errorf("subscribe: %v", err)
	}
	if err := l.DeleteComponent(t.Context(), id, first); err != nil {
		t.Error(err)
	}
	file, err := l.AddComponent(t.Context(), id, room.ComponentConfig{Type: "file"})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Subscribe(t.Context(), id, file.ID, nil); !errors.Is(err, room.ErrComponentType) {
		t.Errorf("subscribe a file: %v", err)
	}
	if n := l.count("room.ComponentCrashed"); n != 0 {
		t.Errorf("told of %d crashes", n)
	}
}

// TestManualSubscription: a component that is told what to take takes all of that, now and
// later, and nothing else.
func TestManualSubscription(t *testing.T) {
	owners := make(chan []string, 100)
	l := newLab(t, map[string]component.Kind{
		"file": kind(func(ctx context.Context, s *component.Seat) error { publish(s); <-ctx.Done(); return nil }),
		"hls": kind(func(ctx context.Context, s *component.Seat) error {
			for {
				tracks, changed := s.Tracks()
				list := []string{}
				for _, t := range tracks {
					list = append(list, t.Owner())
				}
				owners <- list
				select {
				case <-changed:
				case <-ctx.Done():
					return nil
				}
			}
		}),
	})
	id := l.room()
	add := func(kind string) string {
		c, err := l.AddComponent(t.Context(), id, room.ComponentConfig{Type: kind, Options: map[string]any{"subscribeMode": "manual"}})
		if err != nil {
			t.Fatal(err)
		}
		return c.ID
	}
	first, taker := add("file"), add("hls")
	add("file")
	if err := l.Subscribe(t.Context(), id, taker, []string{first, "nobody yet"}); err != nil {
		t.Fatal(err)
	}
	for end := time.After(wait.Timeout); ; {
		select {
		case list := <-owners:
			if slices.Equal(list, []string{first}) {
				return
			}
			if len(list) > 0 {
				t.Fatalf("takes %v", list)
			}
		case <-end:
			t.Fatal("takes nothing")
		}
	}
}

// caller has as many ports as its channel takes, and never makes its call.
type caller struct {
	kind
	ports chan struct{}
}

func (c caller) Reserve() (io.Closer, error) {
	select {
	case c.ports <- struct{}{}:
		return c, nil
	default:
		return nil, component.ErrCallLimit
	}
}

func (c caller) Close() error { <-c.ports; return nil }

// decorated hides the optional methods of a kind, as the node's metrics do.
type decorated struct{ component.Kind }

func (d decorated) Unwrap() component.Kind { return d.Kind }

// TestRefusedCall: an empty number or a full node leaves the component ready for its call.
func TestRefusedCall(t *testing.T) {
	wait := kind(func(ctx context.Context, s *component.Seat) error {
		select {
		case <-ctx.Done():
		case <-s.HungUp():
		}
		return nil
	})
	l := newLab(t, map[string]component.Kind{"sip": decorated{caller{wait, make(chan struct{}, 1)}}})
	id := l.room()
	for range 2 {
		if _, err := l.AddComponent(t.Context(), id, room.ComponentConfig{Type: "sip"}); err != nil {
			t.Fatal(err)
		}
	}
	first, second := l.components(id)[0].ID, l.components(id)[1].ID
	dial := func(component, number string, want error) {
		t.Helper()
		if err := l.Dial(t.Context(), id, component, number); !errors.Is(err, want) {
			t.Fatalf("%q: %v, want %v", number, err, want)
		}
	}
	dial(first, "", room.ErrPhoneNumber)
	dial(first, "1", nil)
	dial(second, "2", room.ErrCallLimit)
	if err := l.EndCall(t.Context(), id, first); err != nil {
		t.Fatal(err)
	}
	l.until("the first call is over", func() bool { return len(l.components(id)) == 1 })
	dial(second, "2", nil)
}
