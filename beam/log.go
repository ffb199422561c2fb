package beam

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// defaultHandler passes warnings and errors to slog.Default(). It looks that logger up for
// each record, so a program may call slog.SetDefault after Start.
type defaultHandler struct {
	derive func(slog.Handler) slog.Handler // adds the attributes and groups
}

func defaultLogger() *slog.Logger {
	return slog.New(defaultHandler{func(h slog.Handler) slog.Handler { return h }})
}

// Enabled implements slog.Handler.
func (defaultHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn && slog.Default().Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (d defaultHandler) Handle(ctx context.Context, r slog.Record) error {
	return d.derive(slog.Default().Handler()).Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (d defaultHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return defaultHandler{func(h slog.Handler) slog.Handler { return d.derive(h).WithAttrs(attrs) }}
}

// WithGroup implements slog.Handler.
func (d defaultHandler) WithGroup(name string) slog.Handler {
	return defaultHandler{func(h slog.Handler) slog.Handler { return d.derive(h).WithGroup(name) }}
}

// Bounds of the warnings that another node can cause.
const (
	warningsPerSecond = 20
	maxLoggedTerm     = 100 // bytes
)

// warnings is a rate limit for log lines. The zero value is ready.
type warnings struct {
	mu         sync.Mutex
	since      time.Time
	count      int
	suppressed int
}

// warn logs unless the limit is reached. The next line reports how many were suppressed.
func (w *warnings) warn(log *slog.Logger, message string, attrs ...any) {
	suppressed, ok := w.admit()
	if !ok {
		return
	}
	if suppressed > 0 {
		attrs = append(attrs, "suppressed", suppressed)
	}
	log.Warn(message, attrs...)
}

func (w *warnings) admit() (suppressed int, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := time.Now(); now.Sub(w.since) >= time.Second {
		w.since, w.count = now, 0
	}
	if w.count == warningsPerSecond {
		w.suppressed++
		return 0, false
	}
	w.count++
	suppressed, w.suppressed = w.suppressed, 0
	return suppressed, true
}
