package logx

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"unicode/utf8"
)

// TestLongTextsAreCut: a line keeps its form, and the start and end of each text.
func TestLongTextsAreCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		long := "start" + strings.Repeat("€", 400_000) + "end"
		for _, structured := range []bool{false, true} {
			l, out := newLogger(t, Options{JSON: structured, Queued: true})
			l.Slog("").With("room_id", long).Info(long, "error", errors.New(long), "list", []string{long})
			l.Slog("").Info("next")
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			line, next, _ := strings.Cut(out.String(), "\n")
			if len(line) > 16<<10 || !utf8.ValidString(line) || structured && !json.Valid([]byte(line)) || !strings.Contains(next, "next") {
				t.Fatalf("a line of %d bytes, then %.100q", len(line), next)
			}
			for _, part := range []string{"start€", "€end", " bytes cut]€"} {
				if n := strings.Count(line, part); n != 4 {
					t.Errorf("%q is there %d times", part, n)
				}
			}
		}
	})
}
