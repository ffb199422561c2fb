package transport

import (
	"errors"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func newSession(t *testing.T, s *Socket, h Handler) *Session {
	t.Helper()
	c, err := s.NewSession("x", h)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// offer gives a session work as the reader does, without waking its media goroutine.
func offer(c *Session, work func()) {
	c.mu.Lock()
	c.calls = append(c.calls, work)
	c.mu.Unlock()
	q := runQueue{c}
	q.run(c.socket, c.socket.Now(), inlineBudget)
}

// servedByCaller reports whether offered work runs inside offer.
func servedByCaller(t *testing.T, c *Session) bool {
	stack := make(chan string, 1)
	offer(c, func() { stack <- string(debug.Stack()) })
	return strings.Contains(wait.Receive(t, "the work", stack), ".offer(")
}

func TestOnlyCheapSessionsAreServedInline(t *testing.T) {
	s := listen(t, Options{})
	c := newSession(t, s, silent{})
	if servedByCaller(t, c) {
		t.Error("served inline without permission")
	}
	c.AllowInline()
	wait.For(t, "it is served inline", func() bool { return servedByCaller(t, c) }) // a tick may take the work first
	if c.noteCost(inlineBudget); servedByCaller(t, c) {
		t.Error("an expensive session was served inline")
	}
	c.noteCost(1000 * inlineBudget) // a stall of the process
	for range 10 {
		c.noteCost(0)
	}
	wait.For(t, "it is served inline again", func() bool { return servedByCaller(t, c) })
	if s.ForbidInline(); servedByCaller(t, c) {
		t.Error("served inline although that is forbidden")
	}
}

func TestInlineWorkIsSerialAndComplete(t *testing.T) {
	const goroutines, each = 4, 500
	c := newSession(t, listen(t, Options{}), silent{})
	c.AllowInline()
	var inside, done atomic.Int32
	work := func() {
		if inside.Add(1) != 1 {
			t.Error("two goroutines serve one session")
		}
		runtime.Gosched()
		inside.Add(-1)
		done.Add(1)
	}
	var offering sync.WaitGroup
	for range goroutines {
		offering.Go(func() {
			for range each / 2 {
				offer(c, work)
				c.OnMedia(work)
			}
		})
	}
	offering.Wait()
	wait.For(t, "all work is done", func() bool { return done.Load() == goroutines*each })
}

func TestInlinePanicEndsOnlyItsSession(t *testing.T) {
	s := listen(t, Options{})
	h := failing{failed: make(chan error, 1)}
	c, other := newSession(t, s, h), newSession(t, s, silent{})
	c.AllowInline()
	other.AllowInline()
	offer(c, func() { panic("media") })
	var crash *run.PanicError
	if err := wait.Receive(t, "the failure", h.failed); !errors.As(err, &crash) {
		t.Errorf("failed with %v", err)
	}
	offer(c, func() { t.Error("work after the failure") })
	wait.For(t, "the other session is served", func() bool { return servedByCaller(t, other) })
}

type ticking struct {
	silent
	ticks *atomic.Int32
}

func (h ticking) Tick(int64) { h.ticks.Add(1) }

func TestTicksResumeAfterTheLastSession(t *testing.T) {
	s := listen(t, Options{})
	for range 2 {
		h := ticking{ticks: new(atomic.Int32)}
		c := newSession(t, s, h)
		wait.For(t, "ticks", func() bool { return h.ticks.Load() >= 3 })
		c.Close()
	}
}

func TestSessionStaysBusyUntilItsPacketsHaveLeft(t *testing.T) {
	c := &Session{socket: listen(t, Options{}), wake: make(chan struct{}, 1)}
	c.due.Store(1 << 62)
	var first, second pass
	ran := false
	first.serve(c, 1)
	c.calls = append(c.calls, func() { ran = true })
	if second.end(c.socket, second.serve(c, 1)); ran {
		t.Fatal("a second pass has overtaken the first")
	}
	first.end(c.socket, 1)
	wait.Receive(t, "the wake-up for the work that has waited", c.wake)
	if second.serve(c, 1); !ran {
		t.Error("the work is lost")
	}
}
