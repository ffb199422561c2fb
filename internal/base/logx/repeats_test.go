package logx

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		r := NewRepeats(slog.New(slog.NewTextHandler(&out, nil)))
		lines := func() []string {
			defer out.Reset()
			return strings.Split(strings.TrimSpace(out.String()), "\n")
		}
		for range 720 { // an hour
			r.Log(slog.LevelWarn, "a", "it fails", "error", "a")
			time.Sleep(5 * time.Second)
		}
		r.Log(slog.LevelWarn, "b", "it fails", "error", "b")
		if got := lines(); len(got) != 2 || strings.Contains(got[0], "repeated") || !strings.Contains(got[1], "error=b") {
			t.Errorf("%q", got)
		}
		r.Log(slog.LevelWarn, "a", "it fails", "error", "a")
		if got := lines(); len(got) != 1 || !strings.Contains(got[0], "repeated=719") {
			t.Errorf("%q", got)
		}
		// Causes by the thousand are no way to fill the log, nor the memory.
		for i := range 5000 {
			r.Log(slog.LevelWarn, fmt.Sprint(i), "it fails")
		}
		if n := len(lines()); n > maxCauses || len(r.causes) > maxCauses+1 {
			t.Errorf("%d lines, %d causes", n, len(r.causes))
		}
		time.Sleep(repeatRest)
		if !r.Log(slog.LevelWarn, "new", "it fails") {
			t.Error("old causes are in the way of a new one")
		}
	})
}
