package cli

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/fjord-media/fjord/internal/server"
	"github.com/fjord-media/fjord/internal/server/presetname"
)

// runConfig checks the configuration and prints what is in effect.
func runConfig(c call) int {
	cfg, notes, ok := load(c, c.args...)
	if !ok {
		return exitFailure
	}
	printNotes(c, notes)
	if err := server.Refusal(context.Background(), cfg); err != nil {
		_, _ = fmt.Fprintln(c.stderr, err)
		return exitFailure
	}

	// The settings may be meant for another machine, so this is no failure.
	if err := presetname.Assign(context.Background(), &cfg.Dist, slog.New(slog.DiscardHandler)); err != nil {
		_, _ = fmt.Fprintln(c.stderr, "The node's address is unknown; for a running node, `fjord check` shows it:", err)
	}
	if err := cfg.Print(c.stdout); err != nil {
		return exitFailure
	}
	return exitOK
}
