package run

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"time"
)

// Timer is time.AfterFunc, but a panic of fn does not end the process: failed gets it as a
// *PanicError, and ends whatever owns the state that fn changes. fn must release its locks with defer.
func Timer(d time.Duration, failed func(error), fn func()) *time.Timer {
	return time.AfterFunc(d, func() { guard(failed, fn) })
}

// OnDone is context.AfterFunc with the panic recovery of Timer.
func OnDone(ctx context.Context, failed func(error), fn func()) (stop func() bool) {
	return context.AfterFunc(ctx, func() { guard(failed, fn) })
}

// LogPanic is the failure handler for a callback that has no owner to end, such as one that only
// wakes a goroutine or closes a socket. It writes to the default logger.
func LogPanic(err error) { LogPanicTo(slog.Default())(err) }

// LogPanicTo is LogPanic with another logger.
func LogPanicTo(log *slog.Logger) func(error) {
	return func(err error) {
		if p, ok := errors.AsType[*PanicError](err); ok {
			log.Error("goroutine panicked", "goroutine", p.Name, "panic", p.Value, "stack", string(p.Stack))
		}
	}
}

func guard(failed func(error), fn func()) {
	defer recoverTo(LogPanic) // failed may meet the same broken state as fn
	defer recoverTo(failed)
	fn()
}

func recoverTo(failed func(error)) {
	if v := recover(); v != nil {
		failed(&PanicError{Name: "callback", Value: v, Stack: debug.Stack()})
	}
}
