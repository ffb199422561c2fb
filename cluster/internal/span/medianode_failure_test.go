package span

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/closereason"
	"github.com/fjord-media/fjord/sfu"
)

// watchedRelay calls a function in each reconciliation of a part.
type watchedRelay struct {
	*sfu.Relay
	reconciles func()
}

func (r watchedRelay) Expect(id string, peers map[string]bool) {
	r.reconciles()
	r.Relay.Expect(id, peers)
}

func onReconciliation(call func()) func(*Options) {
	return func(o *Options) { o.Relay = watchedRelay{o.Relay.(*sfu.Relay), call} }
}

func TestPanicInAPartEndsItsLocalRoom(t *testing.T) {
	var broken atomic.Bool
	n := startLoneNode(t, onReconciliation(func() {
		if broken.Load() {
			panic("a bug")
		}
	}))

	closed := make(chan string, 1)
	_, err := n.Rooms.Join(t.Context(), "r", n.add(room.PeerConfig{}), watchedSocket{onClose: func(reason string) { closed <- reason }})
	n.want(err, nil)

	broken.Store(true)
	n.update(func() { n.media.schedule("r") })
	wait.For(t, "the local room ends", func() bool { return !n.opts.Local.Has("r") && len(closed) > 0 })
	if reason := <-closed; reason != closereason.NodeLost || !n.Has("r") {
		t.Errorf("the client is told %q, and the room exists: %t", reason, n.Has("r"))
	}
}

func TestPartThatCrashesAgainWaitsForItsRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		group := run.NewGroup(context.Background(), "test", slog.New(slog.DiscardHandler))
		group.Stop() // so that a scheduled part stays so
		s := wire(Options{Group: group})
		p := s.media.partOf("r")
		p.requests = 1

		crash := func() {
			s.update(func() { p.scheduled = false })
			s.Event(room.RoomCrashed{ID: "r"})
		}
		wantScheduled := func(when string, want bool) {
			t.Helper()
			synctest.Wait()
			if got := locked(s.shared, func() bool { return p.scheduled }); got != want {
				t.Errorf("%s, it is scheduled: %t", when, got)
			}
		}

		crash()
		wantScheduled("after one crash", true)

		crash()
		time.Sleep(partRetry - time.Millisecond)
		wantScheduled("after the second", false)

		time.Sleep(time.Millisecond)
		wantScheduled("after the wait", true)
	})
}
