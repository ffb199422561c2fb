package tombstone

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/statestore"
)

func TestTableOutlastsARestart(t *testing.T) {
	log, base, now := slog.New(slog.DiscardHandler), t.TempDir(), time.Now()
	key, want := Key("room", "peer"), int64(0)
	for run := range 3 {
		store, err := statestore.Open(statestore.Options{Base: base, Logger: log})
		if err != nil {
			t.Fatal(err)
		}
		table, err := Open(store, nil)
		if err != nil || table.Time(key) != want || table.Time("room") != 0 || table.ClusterSize() != min(run, 1)*3 {
			t.Fatalf("run %d: time %d, size %d, %v", run, table.Time(key), table.ClusterSize(), err)
		}
		table.RaiseClusterSize(3 - run)
		table.Begin(now.Add(time.Duration(run) * time.Hour))
		if table.CompleteSince() != now.UnixMicro() {
			t.Errorf("run %d: complete since %d", run, table.CompleteSince())
		}
		next := table.Next(key, now.Add(-time.Duration(run)*time.Hour))
		if next <= want {
			t.Errorf("with a clock that is set back, %d follows %d", next, want)
		}
		want = next
		for _, at := range []int64{want, want - 1} {
			table.Set(key, at)
			if err := table.Await(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
		if err := store.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLimitDropsTheOldestThatIsNotNeeded(t *testing.T) {
	table, err := Open(nil, func(key string, _ int64) bool { return key == "needed" })
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"needed", "reused", "oldest"} {
		table.Set(key, 1)
	}
	table.Set("reused", 2)
	for i := range Limit - 1 {
		table.Set(strconv.Itoa(i), 3)
		if i == Limit-3 && table.Time("reused") != 2 {
			t.Error("a tombstone that was renewed has left in its first place")
		}
	}
	if table.Time("needed") != 1 || table.Time("oldest") != 0 || len(table.keys) != Limit {
		t.Errorf("needed %d, oldest %d, %d tombstones", table.Time("needed"), table.Time("oldest"), len(table.keys))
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
