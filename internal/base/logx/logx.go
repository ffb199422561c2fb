// Package logx is Fjord's logger: zap writes the lines, and everything else
// gets a view of it. Code logs through the *slog.Logger of Slog; libraries that
// want an io.Writer get Writer.
//
// Lines look as Fishjam's do, since people search them:
//
//	12:00:00.123 room_id=wire2z [info] Initialize room
//
// or, structured, are JSON objects with time, severity, message and metadata.
// A line never contains a raw control character, and the second and further
// lines of a message are indented, so that no value can forge a line.
package logx

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/exp/zapslog"
	"go.uber.org/zap/zapcore"

	"github.com/fjord-media/fjord/internal/base/logqueue"
)

// Options of a logger.
type Options struct {
	Writer io.Writer // where lines go; one Write for each line
	JSON   bool      // JSON objects instead of text
	Level  string    // debug, info, warning or error; empty: info
	// Queued writes lines from a goroutine, which Close ends. Logging then
	// never waits: lines that nobody reads are dropped and counted.
	Queued bool
}

// Logger writes lines of at least a level, which can be changed at any time.
type Logger struct {
	core  zapcore.Core
	audit zapcore.Core
	level zap.AtomicLevel
	close func() error // nil: nothing to close
}

// New makes a logger. The error is that of an unknown level.
func New(opts Options) (*Logger, error) {
	level, err := ParseLevel(opts.Level)
	if err != nil {
		return nil, err
	}
	render := renderText
	if opts.JSON {
		render = renderJSON
	}
	l := &Logger{level: zap.NewAtomicLevelAt(level)}
	var out, auditOut zapcore.WriteSyncer
	if opts.Queued {
		queue := logqueue.New(opts.Writer, lossNotice(render, "", "Lost %d lines of this log: %v"))
		audit := queue.AddStream(lossNotice(render, auditName, "Lost %d audit lines: %v"))
		out, auditOut, l.close = queue, zapcore.AddSync(audit), queue.Close
	} else {
		out = &lockedWriter{out: zapcore.AddSync(opts.Writer)}
		auditOut = out
	}
	l.core = &core{LevelEnabler: l.level, out: out, render: render}
	l.audit = &core{LevelEnabler: zapcore.DebugLevel, out: auditOut, render: render}
	return l, nil
}

// lossNotice makes lines that no level hides. format takes the number and the cause.
func lossNotice(render func(zapcore.Entry, []pair) []byte, name, format string) logqueue.Notice {
	return func(lost int, cause error) []byte {
		return render(zapcore.Entry{Level: zapcore.WarnLevel, Time: time.Now(), LoggerName: name, Message: fmt.Sprintf(format, lost, cause)}, nil)
	}
}

// Slog is the logger for a package. A name, if not empty, is shown in JSON as
// metadata.logger; in text it is left out, as in Fishjam's lines.
func (l *Logger) Slog(name string) *slog.Logger { return slogOf(l.core, name) }

const auditName = "audit"

// Audit is the logger for the record of who has done what. Users rely on that record, so its lines
// ignore the level, and other lines take none of their space in the queue.
func (l *Logger) Audit() *slog.Logger { return slogOf(l.audit, auditName) }

func slogOf(core zapcore.Core, name string) *slog.Logger {
	return slog.New(zapslog.NewHandler(core, zapslog.WithName(name), zapslog.WithCaller(false), zapslog.AddStacktraceAt(noStack)))
}

// noStack is a level nothing is logged at: lines carry no stack traces.
const noStack = slog.Level(1 << 10)

// Level is the level in effect: debug, info, warning or error.
func (l *Logger) Level() string { return severity(l.level.Level()) }

// SetLevel changes the level of all views of the logger but Audit.
func (l *Logger) SetLevel(level string) error {
	parsed, err := ParseLevel(level)
	if err != nil {
		return err
	}
	l.level.SetLevel(parsed)
	return nil
}

// Sync flushes the writer, if it can be.
func (l *Logger) Sync() error { return l.core.Sync() }

// Close waits up to a second until all lines are written. No line follows.
func (l *Logger) Close() error {
	if l.close == nil {
		return nil
	}
	return l.close()
}

// ParseLevel reads debug, info, warning or error; empty is info.
func ParseLevel(name string) (zapcore.Level, error) {
	switch name {
	case "debug":
		return zapcore.DebugLevel, nil
	case "", "info":
		return zapcore.InfoLevel, nil
	case "warning":
		return zapcore.WarnLevel, nil
	case "error":
		return zapcore.ErrorLevel, nil
	}
	return 0, fmt.Errorf("unknown log level %q: use debug, info, warning or error", name)
}

// severity is the name of a level in a line.
func severity(level zapcore.Level) string {
	switch {
	case level <= zapcore.DebugLevel:
		return "debug"
	case level == zapcore.InfoLevel:
		return "info"
	case level == zapcore.WarnLevel:
		return "warning"
	}
	return "error"
}
