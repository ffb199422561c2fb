package cli

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

// load reads the configuration. If it is invalid, load prints the problems and returns false.
// Package config reports any extra arguments among them.
func load(c call, extra ...string) (cfg config.Config, notes []config.Note, ok bool) {
	cfg, notes, err := config.Load(c.sys, slices.Concat(c.settings, []string{"--"}, extra))
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, err)
		return cfg, notes, false
	}
	return cfg, append(notes, publicSecretNotes(cfg)...), true
}

func publicSecretNotes(cfg config.Config) (notes []config.Note) {
	for _, p := range diagnostics.PublicSecrets(cfg) {
		notes = append(notes, config.Note{Level: slog.LevelWarn, Message: p.Text + " " + p.Fix})
	}
	return notes
}

// printNotes shows notes where there is no log.
func printNotes(c call, notes []config.Note) {
	for _, n := range notes {
		_, _ = fmt.Fprintf(c.stderr, "%s: %s\n", noteKind(n), strings.ReplaceAll(n.Message, "\n", " "))
	}
}

func noteKind(n config.Note) string {
	if n.Level >= slog.LevelError {
		return "error"
	}
	if n.Level > 0 {
		return "warning"
	}
	return "note"
}
