// Package logtest keeps log lines for tests.
package logtest

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
)

// Book is a slog.Handler that keeps all lines, as "LEVEL message key=value …". The zero value
// is ready.
type Book struct {
	mu    sync.Mutex
	lines []string
}

// Enabled implements slog.Handler.
func (b *Book) Enabled(context.Context, slog.Level) bool { return true }

// WithAttrs implements slog.Handler.
func (b *Book) WithAttrs([]slog.Attr) slog.Handler { return b }

// WithGroup implements slog.Handler.
func (b *Book) WithGroup(string) slog.Handler { return b }

// Handle implements slog.Handler.
func (b *Book) Handle(_ context.Context, r slog.Record) error {
	line := r.Level.String() + " " + r.Message
	r.Attrs(func(a slog.Attr) bool {
		line += " " + a.String()
		return true
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, line)
	return nil
}

// All lists the lines.
func (b *Book) All() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.lines)
}

// Containing lists the lines that hold a text.
func (b *Book) Containing(text string) []string {
	return slices.DeleteFunc(b.All(), func(line string) bool { return !strings.Contains(line, text) })
}
