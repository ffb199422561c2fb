package beam

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// supervise returns the result of Supervise, and each service once it is initialized.
func supervise(ctx context.Context, n *Node, name string, handlers func() []Handler) (result <-chan error, services <-chan *Service) {
	ended, started := make(chan error, 1), make(chan *Service, 2*maxRestarts)
	go func() {
		ended <- n.Supervise(ctx, name, func(s *Service) []Handler {
			started <- s
			return handlers()
		})
	}()
	return ended, started
}

func noHandlers() []Handler { return nil }

func TestWaitReturnsTheReasonOnceTheNameIsFree(t *testing.T) {
	captureDefaultLog(t)
	n := start(t, "a")[0]
	for want, end := range map[string]func(*Service){
		"normal": func(s *Service) { s.Stop(etf.Atom("normal")) },
		"killed": func(s *Service) { must(t, n.Client().ExitProcess(t.Context(), s.Pid(), etf.Atom("kill"))) },
		"broken": func(s *Service) { must(t, n.ServerAt(s.Pid()).Cast(t.Context(), etf.Atom("fail"))) },
	} {
		s, err := n.Serve("Shop", OnCastAtom("fail", func(context.Context) error { return Reason("broken") }))
		must(t, err)

		done, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := s.Wait(done); !errors.Is(err, context.Canceled) {
			t.Errorf("Wait of a running service: %v", err)
		}

		end(s)
		if reason, err := s.Wait(t.Context()); err != nil || etf.String(reason) != want {
			t.Errorf("got %v and %v, want %s", reason, err, want)
		}
	}
}

func TestSuperviseGivesUp(t *testing.T) {
	captureDefaultLog(t)
	n := start(t, "a")[0]

	result, services := supervise(t.Context(), n, "Shop", func() []Handler { panic("no database") })
	err := wait.Receive(t, "the result", result)
	if !errors.Is(err, ErrTooManyRestarts) || !strings.Contains(err.Error(), "no database") || len(services) != maxRestarts+1 {
		t.Errorf("%v, after %d starts", err, len(services))
	}
}

func TestRestartLimitForgetsOldRestarts(t *testing.T) {
	var limit restartLimit
	now := time.Now()
	for i := range 1000 {
		now = now.Add(restartPeriod / maxRestarts)
		if !limit.allow(now) {
			t.Fatalf("restart %d is refused", i)
		}
	}
	if limit.allow(now) {
		t.Error("one more restart in the period is allowed")
	}
}

func TestSuperviseReplacesAKilledServiceWhoseHandlerHangs(t *testing.T) {
	captureDefaultLog(t)
	n := start(t, "a")[0]
	var handled atomic.Int32
	hangs, release, terminated := make(chan context.Context, 1), make(chan struct{}), make(chan etf.Term, 2)
	_, services := supervise(t.Context(), n, "Shop", func() []Handler {
		return []Handler{
			OnCastAtom("hang", func(ctx context.Context) error { hangs <- ctx; <-release; return nil }),
			OnCastAtom("count", func(context.Context) error { handled.Add(1); return nil }),
			OnCallAtom("ping", func(context.Context) (bool, error) { return true, nil }),
			OnTerminate(func(reason etf.Term) { terminated <- reason }),
		}
	})

	first := wait.Receive(t, "the service", services)
	for _, cast := range []string{"hang", "count"} {
		must(t, n.ServerAt(first.Pid()).Cast(t.Context(), etf.Atom(cast)))
	}
	ctx := wait.Receive(t, "the handler", hangs)
	must(t, n.Client().ExitProcess(t.Context(), first.Pid(), etf.Atom("kill")))

	wait.Receive(t, "the next service", services)
	must(t, n.Server(n.Name(), "Shop").Call(t.Context(), etf.Atom("ping"), nil))
	wait.Receive(t, "the end of the handler's context", ctx.Done())

	close(release)
	if reason := wait.Receive(t, "OnTerminate", terminated); reason != etf.Term(etf.Atom("killed")) || handled.Load() != 0 {
		t.Errorf("the killed service has handled %d casts, and ended with %v", handled.Load(), reason)
	}
}

func TestSuperviseReturns(t *testing.T) {
	quiet := Options{Logger: slog.New(slog.DiscardHandler)}
	for name, c := range map[string]struct {
		end     func(*Node, context.CancelFunc)
		want    string
		running bool
	}{
		"with its context": {end: func(_ *Node, cancel context.CancelFunc) { cancel() }, running: true},
		"with Stop":        {end: func(n *Node, _ context.CancelFunc) { must(t, n.Stop(t.Context())) }},
		"with Shutdown":    {end: func(n *Node, _ context.CancelFunc) { must(t, n.Shutdown(t.Context())) }},
		"with a failure of the node": {want: "bug", end: func(n *Node, _ context.CancelFunc) {
			broken, err := n.Spawn("", node.Callbacks{Essential: true, Message: func(node.Message) { panic("bug") }})
			must(t, err)
			_ = n.Client().Post(broken.Pid(), etf.Atom("hello")) // the node may have failed before Post returns
		}},
	} {
		t.Run(name, func(t *testing.T) {
			n, _ := startWithPubSub(t, quiet)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			result, services := supervise(ctx, n, "Shop", noHandlers)
			s := wait.Receive(t, "the service", services)

			if err := n.Supervise(ctx, "Shop", nil); !errors.Is(err, node.ErrNameTaken) {
				t.Errorf("a second Supervise of the name: %v", err)
			}

			c.end(n, cancel)
			err := wait.Receive(t, "the result", result)
			if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
				t.Errorf("got %v, want %q", err, c.want)
			}
			if s.Process().Alive() != c.running || len(services) > 0 {
				t.Errorf("the service is alive: %t, and was restarted %d times", s.Process().Alive(), len(services))
			}
		})
	}
}

func TestStopIsNoCrash(t *testing.T) {
	book := captureDefaultLog(t)
	n := start(t, "a")[0]
	result, services := supervise(t.Context(), n, "Shop", noHandlers)
	wait.Receive(t, "the service", services)

	// Stop ends this service last, so the node still runs when Supervise returns.
	_, err := n.Serve("", OnTerminate(func(etf.Term) { must(t, wait.Receive(t, "the result", result)) }))
	must(t, err)
	must(t, n.Stop(t.Context()))

	must(t, n.Supervise(t.Context(), "Late", nil))
	if lines := book.All(); len(lines) > 0 {
		t.Errorf("the log has %q", lines)
	}
}
