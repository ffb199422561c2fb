package run

import (
	"context"
	"errors"
	"time"
)

// Timer is time.AfterFunc with a fate for a panic of fn: failed gets it as a *PanicError, and ends
// whatever owns the state that fn changes. Without a smaller owner, failed is Group.Fail or EndNode.
func Timer(d time.Duration, failed func(error), fn func()) *time.Timer {
	return time.AfterFunc(d, func() { guard(failed, fn) })
}

// Sleep waits for d or until ctx is done, and reports whether ctx is still alive.
func Sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}

	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// Every calls do after each period, until that fails or ctx is done.
func Every(ctx context.Context, period time.Duration, do func() error) error {
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := do(); err != nil {
			return err
		}
	}
}

// Wake leaves a value in a channel with a capacity of one, unless one waits there. It does not block.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// OnDone is context.AfterFunc with the fate of Timer.
func OnDone(ctx context.Context, failed func(error), fn func()) (stop func() bool) {
	return context.AfterFunc(ctx, func() { guard(failed, fn) })
}

// OnFailure calls fn if the group of a context fails, but not if it is stopped. It is for an
// object that depends on the group without owning it.
func OnFailure(ctx context.Context, fn func(cause error)) {
	OnDone(ctx, EndNode, func() {
		if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
			fn(cause)
		}
	})
}

func guard(failed func(error), fn func()) {
	defer func() {
		if v := recover(); v != nil {
			p := Caught("callback", v)
			endOwner(failed, p)
			Log(nil, p) // unless the owner has, with its own attributes
		}
	}()
	fn()
}
