package tombstone

import (
	"log/slog"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/statestore"
)

// A table that wrongly counts as complete lets a room absorb the links of a deleted one.
func TestTableStaysIncompleteAfterARestart(t *testing.T) {
	base := t.TempDir()
	for run := range 2 {
		store, err := statestore.Open(statestore.Options{Base: base, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		table, err := Open(store, nil)
		if err != nil {
			t.Fatal(err)
		}
		if run == 0 {
			table.Begin(time.Now())
			table.MarkIncomplete()
		}
		if since := table.CompleteSince(); since != 0 {
			t.Errorf("run %d: complete since %d", run, since)
		}
		if err := store.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
