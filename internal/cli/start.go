package cli

import (
	"context"
	"fmt"
	"os"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/server"
)

// runServe reads the configuration, starts the log, and runs the server until
// it fails or a signal ends it.
func runServe(c call) int {
	started := reportStart(c)
	cfg, notes, ok := load(c, c.args...)
	if !ok {
		return exitFailure
	}
	log, err := logx.New(logx.Options{Writer: c.stdout, JSON: cfg.StructuredLogging, Level: cfg.LogLevel, Queued: true})
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord:", err)
		return exitFailure
	}
	defer func() { _ = log.Close() }() // nobody may be reading
	main := log.Slog("main")
	for _, n := range notes {
		main.Log(context.Background(), n.Level, n.Message)
	}
	signals, release := untilSignal(main, cfg.DrainTimeout > 0, func(status int) {
		_ = log.Close()
		os.Exit(status)
	})
	defer release()
	defer run.Supervise(&run.Process{Log: main, Flush: log.Close, Exit: func() { os.Exit(exitFailure) }})()
	signals.Exits = true
	signals.Started = started
	if err := server.Serve(signals, cfg, c.version, log); err != nil {
		main.Error(err.Error())
		return exitFailure
	}
	return exitOK
}
