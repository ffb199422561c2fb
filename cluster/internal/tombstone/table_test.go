package tombstone

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/statestore"
)

func TestTableOutlastsARestart(t *testing.T) {
	log, base, now := slog.New(slog.DiscardHandler), t.TempDir(), time.Now()
	key, want := Key("room", "peer"), int64(0)
	for run := range 3 {
		store, err := statestore.Open(statestore.Options{Base: base, Logger: log})
		if err != nil {
			t.Fatal(err)
		}
		table, err := Open(store, log)
		if err != nil || table.Time(key) != want || table.Time("room") != 0 || table.ClusterSize() != min(run, 1)*3 {
			t.Fatalf("run %d: time %d, size %d, %v", run, table.Time(key), table.ClusterSize(), err)
		}
		table.RaiseClusterSize(3 - run)
		next := table.Next(key, now.Add(-time.Duration(run)*time.Hour))
		if next <= want {
			t.Errorf("with a clock that is set back, %d follows %d", next, want)
		}
		want = next
		for _, at := range []int64{want, want - 1} {
			if err := table.Add(t.Context(), key, at); err != nil {
				t.Fatal(err)
			}
		}
		if err := store.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestValid(t *testing.T) {
	for key, want := range map[string]bool{
		"room": true, Key("room", "peer"): true, "": false, sizeGroup: false, "a\x00b": false,
		Key("room", "a\x00b"): false, Key("room", "a\nb"): false, strings.Repeat("a", MaxKey+1): false,
	} {
		if Valid(key) != want {
			t.Errorf("%.20q is valid: %t", key, !want)
		}
	}
}
