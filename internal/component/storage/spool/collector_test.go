package spool

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// holder is another node with one leftover, all of whose files have the same content.
type holder struct{ nodes.Cluster }

func (holder) AskAll(context.Context, string, []byte) []nodes.Reply {
	return []nodes.Reply{{Node: "b", Body: []byte(`["run"]`)}}
}

func (holder) Ask(context.Context, string, string, []byte) ([]byte, error) {
	return []byte("theirs"), nil
}

func TestFetchReplacesNoFile(t *testing.T) {
	c := &Collector{Leftovers: &Leftovers{}, Nodes: holder{}, Folder: t.TempDir()}
	if err := os.WriteFile(filepath.Join(c.Folder, SegmentName(0)), []byte("own"), 0o600); err != nil {
		t.Fatal(err)
	}

	for number, want := range []string{"own", "theirs"} {
		added, err := c.Fetch(t.Context(), Source{"b", "run"}, SegmentName(number))
		if got, _ := os.ReadFile(filepath.Join(c.Folder, SegmentName(number))); err != nil || string(got) != want || added != (want == "theirs") {
			t.Errorf("segment %d is %q, added: %t, %v", number, got, added, err)
		}
	}
}

func TestLastingFailureIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c := &Collector{Leftovers: &Leftovers{}, Nodes: holder{}, Log: slog.New(slog.NewTextHandler(&log, nil))}
		ctx, cancel := context.WithTimeout(t.Context(), 5*collectEvery)
		defer cancel()

		attempts := 0
		c.Run(ctx, func(context.Context, Source) error {
			attempts++
			return errors.New("the disk is full")
		})
		if attempts < 5 || strings.Count(log.String(), "\n") != 1 {
			t.Errorf("after %d attempts: %s", attempts, &log)
		}
	})
}
