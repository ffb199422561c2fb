package drain

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/room"
)

// fakeRooms are rooms that are drained.
type fakeRooms struct {
	mu        sync.Mutex
	rooms     int
	idle      bool
	uploads   int
	draining  bool
	remaining time.Duration
}

func (f *fakeRooms) WaitsFor(context.Context) []string { return nil }

func (f *fakeRooms) Retry() {}

func (f *fakeRooms) Deadline(remaining time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.remaining = remaining
}

func (f *fakeRooms) Unfinished() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.uploads
}

func (f *fakeRooms) Drain(on bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.draining = on
}

func (f *fakeRooms) Usage() room.Usage {
	f.mu.Lock()
	defer f.mu.Unlock()
	return room.Usage{Rooms: f.rooms}
}

func (f *fakeRooms) Running(context.Context) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.idle
}

func (f *fakeRooms) setIdle(idle bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.idle = idle
}

func (f *fakeRooms) StopAll(context.Context, bool) error {
	f.Drain(true)
	f.end(f.Usage().Rooms)
	return nil
}

func (f *fakeRooms) end(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rooms -= n
}

// drainTest runs fn with a drainer of three rooms; took gives the time until the
// drain was over.
func drainTest(t *testing.T, fn func(d *drainer, rooms *fakeRooms, took func() time.Duration)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		rooms := &fakeRooms{rooms: 3}
		d := newDrainer(t.Context(), rooms, rooms, slog.New(slog.DiscardHandler))
		defer func() {
			if err := d.stop(t.Context()); err != nil {
				t.Error(err)
			}
		}()
		begin := time.Now()
		fn(d, rooms, func() time.Duration {
			select {
			case <-d.done:
			case <-time.After(time.Hour):
				t.Error("never over")
			}
			return time.Since(begin)
		})
	})
}

func TestDrainEndsWithTheLastRoom(t *testing.T) {
	drainTest(t, func(d *drainer, rooms *fakeRooms, took func() time.Duration) {
		d.begin(10*time.Minute, false)
		if !rooms.draining || !d.drained() {
			t.Error("rooms are taken")
		}
		time.AfterFunc(time.Minute, func() { rooms.end(2) })
		time.AfterFunc(2*time.Minute, func() { rooms.end(1) })
		if n := took(); n < 2*time.Minute || n > 2*time.Minute+drainLook {
			t.Errorf("over after %s", n)
		}
		if err := d.undo(); !errors.Is(err, httpapi.ErrNotUndone) {
			t.Error("taken back:", err)
		}
	})
}

func TestDrainWaitsForUploads(t *testing.T) {
	drainTest(t, func(d *drainer, rooms *fakeRooms, took func() time.Duration) {
		rooms.uploads = 1
		d.begin(10*time.Minute, false)
		time.AfterFunc(time.Minute, func() { rooms.end(3) })
		time.AfterFunc(2*time.Minute, func() {
			rooms.mu.Lock()
			rooms.uploads = 0
			rooms.mu.Unlock()
		})
		if n := took(); n < 2*time.Minute || n > 2*time.Minute+drainLook {
			t.Errorf("over after %s", n)
		}
	})
}

func TestDrainDoesNotWaitForIdleRooms(t *testing.T) {
	for name, c := range map[string]struct {
		limit, joins, leaves, uploaded, want time.Duration
	}{
		"no call":                    {limit: 10 * time.Minute, want: IdleGrace},
		"no call and no limit":       {want: IdleGrace},
		"a shorter limit":            {limit: 5 * time.Second, want: 5 * time.Second},
		"a call":                     {joins: time.Millisecond, leaves: 3 * time.Minute, want: 3*time.Minute + IdleGrace},
		"a call at the last instant": {joins: IdleGrace - time.Millisecond, leaves: time.Minute, want: time.Minute + IdleGrace},
		"an upload":                  {uploaded: 2*time.Minute - time.Millisecond, want: 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			drainTest(t, func(d *drainer, rooms *fakeRooms, took func() time.Duration) {
				rooms.setIdle(true)
				if c.joins > 0 {
					time.AfterFunc(c.joins, func() { rooms.setIdle(false) })
					time.AfterFunc(c.leaves, func() { rooms.setIdle(true) })
				}
				if c.uploaded > 0 {
					rooms.uploads = 1
					time.AfterFunc(c.uploaded, func() {
						rooms.mu.Lock()
						defer rooms.mu.Unlock()
						rooms.uploads = 0
					})
				}
				d.begin(c.limit, true)
				if n := took(); n > c.want || n < c.want-idleLook {
					t.Errorf("over after %s, want %s", n, c.want)
				}
			})
		})
	}
}

func TestStayingDrainEndsIdleRooms(t *testing.T) {
	drainTest(t, func(d *drainer, rooms *fakeRooms, _ func() time.Duration) {
		rooms.setIdle(true)
		if err := d.beginStaying(0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(IdleGrace + drainLook)
		if n := rooms.Usage().Rooms; n != 0 || d.over() {
			t.Errorf("%d rooms are left, over: %v", n, d.over())
		}
	})
}

func TestDrainEndsWithItsTime(t *testing.T) {
	drainTest(t, func(d *drainer, _ *fakeRooms, took func() time.Duration) {
		d.begin(10*time.Minute, false)
		if n := took(); n != 10*time.Minute {
			t.Errorf("over after %s", n)
		}
	})
}

func TestDrainWithoutRoomsIsOverAtOnce(t *testing.T) {
	drainTest(t, func(d *drainer, rooms *fakeRooms, took func() time.Duration) {
		rooms.end(3)
		d.begin(0, true)
		if n := took(); n != 0 {
			t.Errorf("over after %s", n)
		}
	})
}

func TestDrainIsTakenBack(t *testing.T) {
	drainTest(t, func(d *drainer, rooms *fakeRooms, took func() time.Duration) {
		d.begin(time.Minute, false)
		time.Sleep(30 * time.Second)
		if err := d.undo(); err != nil || rooms.draining || d.drained() {
			t.Errorf("%v, draining %v", err, rooms.draining)
		}
		time.Sleep(10 * time.Minute)
		select {
		case <-d.done:
			t.Error("over although it was taken back")
		default:
		}
		d.begin(time.Minute, false)
		if n := took(); n != 11*time.Minute+30*time.Second {
			t.Errorf("over after %s", n)
		}
	})
}

// TestStayingDrain: the program goes on without rooms, whether they ended by
// themselves or with the time, until the drain is taken back or one that ends it begins.
func TestStayingDrain(t *testing.T) {
	drainTest(t, func(d *drainer, rooms *fakeRooms, took func() time.Duration) {
		if err := d.beginStaying(10 * time.Minute); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		if n := rooms.Usage().Rooms; n != 0 || !rooms.draining || d.over() {
			t.Errorf("%d rooms left after the time, draining %v, over %v", n, rooms.draining, d.over())
		}
		if err := d.undo(); err != nil || rooms.draining {
			t.Errorf("taken back: %v, draining %v", err, rooms.draining)
		}
		if err := d.beginStaying(0); err != nil {
			t.Fatal(err)
		}
		d.begin(0, false)
		if n := took(); n != time.Hour {
			t.Errorf("over after %s", n)
		}
		if err := d.beginStaying(0); !errors.Is(err, httpapi.ErrNotUndone) {
			t.Error("an ending node stays:", err)
		}
	})
}

// A signal makes a drain final, and gives it its own limit.
func TestSignalDuringDrain(t *testing.T) {
	drainTest(t, func(d *drainer, _ *fakeRooms, took func() time.Duration) {
		d.begin(0, false)
		d.begin(time.Minute, true)
		if err := d.undo(); !errors.Is(err, httpapi.ErrNotUndone) {
			t.Error("taken back:", err)
		}
		if n := took(); n != time.Minute {
			t.Errorf("over after %s", n)
		}
	})
}

// TestDrainTellsHowLongToWait: a platform that kills the process earlier ends its calls,
// and nobody is told. Whoever drains by hand has no such limit.
func TestDrainTellsHowLongToWait(t *testing.T) {
	for final, want := range map[bool]bool{true: true, false: false} {
		var out logtest.Buffer
		d := newDrainer(t.Context(), &fakeRooms{rooms: 1}, &fakeRooms{}, slog.New(slog.NewTextHandler(&out, nil)))
		d.timeAfter = 27 * time.Second
		d.begin(10*time.Minute, final)
		if err := d.stop(t.Context()); err != nil {
			t.Error(err)
		}
		if strings.Contains(out.String(), "must wait 10m27s") != want || !strings.Contains(out.String(), "limit=10m0s") {
			t.Errorf("by a signal: %v, log: %s", final, out.String())
		}
	}
}

func TestDrainAnnouncesItsDeadlineToUploads(t *testing.T) {
	drainTest(t, func(d *drainer, rooms *fakeRooms, _ func() time.Duration) {
		d.begin(10*time.Minute, false)
		time.Sleep(4 * time.Minute)
		synctest.Wait()
		if got := rooms.remaining; got < 6*time.Minute || got > 6*time.Minute+2*time.Second {
			t.Errorf("the uploads expect %s more", got)
		}
	})
}
