package beam

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// shutDown returns when Shutdown has begun.
func shutDown(ctx context.Context, t *testing.T, n *Node) <-chan error {
	result := make(chan error, 1)
	go func() { result <- n.Shutdown(ctx) }()
	wait.For(t, "Shutdown begins", n.shuttingDown.Load)
	return result
}

func inBackground(call func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	return result
}

func TestShutdownHandlesWaitingCasts(t *testing.T) {
	all := start(t, "a", "b")
	n, sender := all[0], all[1]
	var stored, audited atomic.Int32
	release, reasons := make(chan struct{}), make(chan etf.Term, 1)

	// Stop would end this service first.
	_, err := n.Serve("Audit",
		OnCallAtom("allowed", func(ctx context.Context) (bool, error) { return true, ctx.Err() }),
		OnCastAtom("note", func(context.Context) error { audited.Add(1); return nil }))
	must(t, err)
	n.Handle("Rules", "check", 0, func(context.Context, node.Caller, []etf.Term) (etf.Term, error) { return etf.OK, nil })

	_, err = n.Serve("Store", OnTerminate(func(reason etf.Term) { reasons <- reason }), OnCast(func(ctx context.Context, _ int) error {
		<-release
		stored.Add(1)
		audit := n.Server(n.Name(), "Audit")
		return errors.Join(ctx.Err(), audit.Call(ctx, etf.Atom("allowed"), nil), audit.Cast(ctx, etf.Atom("note")),
			n.CallFunction(ctx, n.Name(), "Rules", "check", nil))
	}))
	must(t, err)

	for i := range 200 {
		must(t, sender.Server(n.Name(), "Store").Cast(t.Context(), i))
	}
	must(t, node.Flush(t.Context(), sender.Node))

	result := shutDown(t.Context(), t, n)
	if _, err := n.Serve("Late"); !errors.Is(err, node.ErrLeaving) {
		t.Errorf("Serve during Shutdown: %v", err)
	}
	close(release)

	must(t, wait.Receive(t, "the result", result))
	if reason := <-reasons; stored.Load() != 200 || audited.Load() != 200 || reason != etf.Term(atomShutdown) {
		t.Errorf("%d casts stored and %d audited, and the reason is %v", stored.Load(), audited.Load(), reason)
	}
}

func TestShutdownAwaitsDeferredRepliesAndFunctions(t *testing.T) {
	for _, kind := range []string{"ErrLater", "Handle"} {
		t.Run(kind, func(t *testing.T) {
			all := start(t, "a", "b")
			n, caller := all[0], all[1]
			running, release := make(chan struct{}, 2), make(chan struct{})
			work := func(ctx context.Context) (etf.Term, error) {
				running <- struct{}{}
				<-release
				return 7, ctx.Err()
			}

			n.Handle("Shop", "work", 0, func(ctx context.Context, _ node.Caller, _ []etf.Term) (etf.Term, error) { return work(ctx) })
			_, err := n.Serve("Shop", OnCallAtom("work", func(ctx context.Context) (int, error) {
				go func() {
					value, err := work(ctx)
					if err != nil {
						value = err
					}
					_ = FromContext(ctx).Reply(value) // the caller's result is checked
				}()
				return 0, ErrLater
			}))
			must(t, err)

			call := func(got *int) error { return caller.Server(n.Name(), "Shop").Call(t.Context(), etf.Atom("work"), got) }
			if kind == "Handle" {
				call = func(got *int) error { return caller.Apply(t.Context(), n.Name(), "Shop", "work", got) }
			}

			var got int
			early := inBackground(func() error { return call(&got) })
			wait.Receive(t, "the work begins", running)
			result := shutDown(t.Context(), t, n)

			// The late call ends while the early one still runs.
			wait.For(t, "the node refuses calls", n.isEnding)
			late := call(new(int))
			exit, ok := errors.AsType[*node.RemoteError](late)
			if !ok || exit.Reason != etf.Term(atomShutdown) {
				t.Errorf("the late call got %v", late)
			}

			close(release)
			must(t, wait.Receive(t, "the early call", early))
			must(t, wait.Receive(t, "the result", result))
			if got != 7 || len(running) > 0 {
				t.Errorf("the early call got %d, and %d more ran", got, len(running))
			}
		})
	}
}

func TestShutdownPastItsDeadlineGivesCallersAnExit(t *testing.T) {
	all := start(t, "a", "b")
	n, caller := all[0], all[1]
	var casts atomic.Int32
	running := make(chan struct{})
	s, err := n.Serve("Shop",
		OnCastAtom("count", func(context.Context) error { casts.Add(1); return nil }),
		OnCallAtom("hang", func(ctx context.Context) (int, error) {
			close(running)
			<-ctx.Done()
			return 0, ctx.Err()
		}))
	must(t, err)

	call := inBackground(func() error { return caller.ServerAt(s.Pid()).Call(t.Context(), etf.Atom("hang"), nil) })
	wait.Receive(t, "the call", running)
	must(t, caller.ServerAt(s.Pid()).Cast(t.Context(), etf.Atom("count")))
	must(t, node.Flush(t.Context(), caller.Node))

	ctx, cancel := context.WithCancel(t.Context())
	result := shutDown(ctx, t, n)
	cancel()

	if err := wait.Receive(t, "the result", result); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "Shop has not finished") {
		t.Errorf("Shutdown: %v", err)
	}
	if err := wait.Receive(t, "the caller's result", call); err == nil || !strings.Contains(err.Error(), "shutdown") || casts.Load() > 0 {
		t.Errorf("the caller got %v, and %d casts were handled without a context", err, casts.Load())
	}
}

func TestShutdownReportsACrash(t *testing.T) {
	captureDefaultLog(t)
	n := start(t, "a")[0]
	release := make(chan struct{})
	s, err := n.Serve("Shop", OnCastAtom("fail", func(context.Context) error { <-release; return Reason("broken") }))
	must(t, err)
	must(t, n.ServerAt(s.Pid()).Cast(t.Context(), etf.Atom("fail")))

	result := shutDown(t.Context(), t, n)
	close(release)
	if err := wait.Receive(t, "the result", result); err == nil || !strings.Contains(err.Error(), "Shop has crashed: broken") {
		t.Error(err)
	}
}

func TestReplyBeforeErrLaterLeavesNothingToAwait(t *testing.T) {
	n := start(t, "a")[0]
	s, err := n.Serve("", OnCallAtom("now", func(ctx context.Context) (int, error) {
		return 0, errors.Join(FromContext(ctx).Reply(1), FromContext(ctx).Reply(2), ErrLater)
	}))
	must(t, err)
	must(t, n.ServerAt(s.Pid()).Call(t.Context(), etf.Atom("now"), nil))
	must(t, wait.Receive(t, "the result", shutDown(t.Context(), t, n)))
}

func TestRepeatedReplyCountsOnce(t *testing.T) {
	var calls deferredCalls
	first, second := &Request{}, &Request{}
	calls.add(first)
	calls.add(second)
	calls.remove(first)
	calls.remove(first)

	none := calls.whenNone()
	select {
	case <-none:
		t.Error("the second call is not awaited")
	default:
	}

	calls.remove(second)
	wait.Receive(t, "the end of both calls", none)
}

func TestShutdownRefusesACallBehindABacklog(t *testing.T) {
	all := start(t, "a", "b")
	n, caller := all[0], all[1]
	running, release := make(chan struct{}), make(chan struct{})
	var casts atomic.Int32
	_, err := n.Serve("Shop",
		OnCastAtom("count", func(context.Context) error { casts.Add(1); return nil }),
		OnCallAtom("hang", func(context.Context) (int, error) {
			close(running)
			<-release
			return 1, nil
		}))
	must(t, err)

	shop := caller.Server(n.Name(), "Shop")
	early := inBackground(func() error { return shop.Call(t.Context(), etf.Atom("hang"), nil) })
	wait.Receive(t, "the work begins", running)
	result := shutDown(t.Context(), t, n)
	wait.For(t, "the node refuses calls", n.isEnding)

	must(t, shop.Cast(t.Context(), etf.Atom("count")))
	exit, _ := errors.AsType[*node.RemoteError](shop.Call(t.Context(), etf.Atom("hang"), nil))
	if exit == nil || exit.Reason != etf.Term(atomShutdown) {
		t.Errorf("the late call got %v", exit)
	}

	close(release)
	must(t, wait.Receive(t, "the early call", early))
	must(t, wait.Receive(t, "the result", result))
	if casts.Load() != 1 {
		t.Error("a cast was refused too")
	}
}
