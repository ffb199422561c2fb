package store

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyAnEmptyRecordingHasFailed(t *testing.T) {
	for name, prepare := range map[string]func(*Upload){"the only part": func(*Upload) {}, "a later part": (*Upload).Follow, "a killed part": nil} {
		var log strings.Builder
		o := Options{Root: t.TempDir(), Logger: slog.New(slog.NewTextHandler(&log, nil))}
		n := startNode(t, o)
		up, err := n.Begin(filepath.Join(n.root, "streams", "r", "part"), Entry{Kind: "recording", Local: true})
		if err != nil {
			t.Fatal(err)
		}

		if prepare == nil {
			up.release()
			n = startNode(t, o)
		} else {
			prepare(up)
			up.Finish(nil)
		}
		if n.outcome(); strings.Contains(log.String(), "Recording failed") != (name == "the only part") {
			t.Errorf("%s: %s", name, &log)
		}
	}
}
