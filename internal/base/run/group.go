package run

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/pprof"
	"sync"
)

// ErrStopTimeout says that some goroutines of a group had not ended when the
// context given to Wait was done.
var ErrStopTimeout = errors.New("goroutines still running")

// Group owns goroutines. The zero value is not usable; call NewGroup.
type Group struct {
	name   string
	log    *slog.Logger
	ctx    context.Context
	cancel context.CancelCauseFunc
	owner  func(error) // ends what the group belongs to
	lines  logLimit

	mu      sync.Mutex
	stopped bool
	running map[string]int
	idle    sync.Cond // signalled when running becomes empty
	err     error     // first error of a goroutine
	failure error     // see Fail
}

// NewGroup makes a group whose goroutines end at the latest when ctx is done.
// Errors of goroutines are logged to log (nil: only panics, see Log). The group belongs to the node, unless OwnedBy names another owner.
func NewGroup(ctx context.Context, name string, log *slog.Logger) *Group {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	g := &Group{name: name, log: log, owner: EndNode, running: map[string]int{}}
	g.idle.L = &g.mu
	g.ctx, g.cancel = context.WithCancelCause(ctx)
	return g
}

// Context is done once the group is stopped or its parent context is done.
func (g *Group) Context() context.Context { return g.ctx }

// OwnedBy makes a failure of the group call end instead of EndNode, and returns the group. Call it
// before the first goroutine starts. end must not wait for the group's goroutines. It is nil if the result of Wait is enough.
func (g *Group) OwnedBy(end func(error)) *Group {
	g.owner = end
	return g
}

// Fail ends the group's owner and stops the group, whose context gets err as its cause. Only the first call counts.
func (g *Group) Fail(err error) {
	g.logPanic(err)
	g.mu.Lock()
	first := g.failure == nil
	if first {
		g.failure = err
	}
	g.mu.Unlock()
	if first {
		defer g.cancel(err)
		endOwner(g.owner, err)
	}
}

// start runs fn in a goroutine, and passes a panic of it to end. A *PanicError that fn returns has had its fate already.
func (g *Group) start(name string, end func(error), fn func(context.Context) error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stopped || g.ctx.Err() != nil {
		return false
	}
	g.running[name]++
	go pprof.Do(g.ctx, pprof.Labels("goroutine", g.name+"/"+name), func(ctx context.Context) {
		var err error
		defer func() { g.done(name, err) }() // after runtime.Goexit, too
		if p := g.try(name, func() { err = fn(ctx) }); p != nil {
			err = p
			endOwner(end, p)
		} else if err != nil && !errors.Is(err, context.Canceled) && !g.logPanic(err) {
			g.log.Debug("goroutine ended", "goroutine", g.name+"/"+name, "error", err)
		}
	})
	return true
}

// try calls fn, and logs and returns its panic.
func (g *Group) try(name string, fn func()) (p *PanicError) {
	defer func() {
		if v := recover(); v != nil {
			p = Caught(g.name+"/"+name, v)
			g.logPanic(p)
		}
	}()
	fn()
	return nil
}

func (g *Group) done(name string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil && g.err == nil && !errors.Is(err, context.Canceled) {
		g.err = err
	}
	if g.running[name]--; g.running[name] == 0 {
		delete(g.running, name)
	}
	if len(g.running) == 0 {
		g.idle.Broadcast()
	}
}

// Err is the first error a goroutine ended with, or nil.
func (g *Group) Err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err
}

// Stop cancels the group's context and refuses new goroutines. It does not
// wait and may be called any number of times.
func (g *Group) Stop() {
	g.mu.Lock()
	g.stopped = true
	cause := g.failure // its owner may stop the group before Fail has cancelled it
	g.mu.Unlock()
	g.cancel(cause)
}

// Wait waits until no goroutine of the group runs. When ctx is done first it
// returns an error that wraps ErrStopTimeout and names what still runs.
// A group that has failed returns the cause.
func (g *Group) Wait(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.idle.Broadcast()
	})
	defer stop()
	g.mu.Lock()
	defer g.mu.Unlock()
	for len(g.running) > 0 {
		if ctx.Err() != nil {
			return errors.Join(g.failure, fmt.Errorf("%s: %w: %s", g.name, ErrStopTimeout, g.names()))
		}
		g.idle.Wait()
	}
	return g.failure
}

func (g *Group) names() string {
	var s string
	for name, n := range g.running {
		if s != "" {
			s += ", "
		}
		s += fmt.Sprintf("%s (%d)", name, n)
	}
	return s
}

// StopAndWait is Stop followed by Wait.
func (g *Group) StopAndWait(ctx context.Context) error {
	g.Stop()
	return g.Wait(ctx)
}
