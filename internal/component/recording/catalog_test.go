package recording

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"
)

func TestCatalogFollowsTheDisk(t *testing.T) {
	l, random := &Library{Root: t.TempDir()}, rand.New(rand.NewPCG(1, 2))
	anyName := func() (room, part string) {
		return fmt.Sprint("room", random.IntN(30)), time.Unix(random.Int64N(10), 0).UTC().Format(partLayout)
	}
	copyIn := func(room, part string) {
		if err := os.MkdirAll(l.dirs(room, part)[random.IntN(2)], 0o700); err != nil {
			t.Fatal(err)
		}
	}
	remove := func(room, part string) {
		for _, dir := range l.dirs(room, part) {
			_ = os.RemoveAll(dir)
		}
	}
	expect := func(after string) {
		t.Helper()
		want, _ := l.Names("")
		slices.SortFunc(want, oldestFirst)
		slices.Reverse(want)
		oldest := want[len(want)-1]

		got, omitted, err := l.Newest(20, map[PartName]bool{{oldest.Room, oldest.Part}: true, {"no", "part_"}: true}, nil)
		same := func(a, b Stored) bool { return oldestFirst(a, b) == 0 }
		if err != nil || omitted != len(want)-21 || !slices.EqualFunc(got, append(want[:20:20], oldest), same) {
			t.Fatalf("after %s: %v and %d more, want %d in all: %v", after, got, omitted, len(want), err)
		}
	}

	for range 4 * smallLibrary {
		copyIn(anyName())
	}
	expect("the start")
	for range 30 {
		room, part := anyName()
		l.begin(room, part, slog.Default())
		expect("a beginning")
		l.end(room, part)
		_ = l.Delete(anyName())
		expect("a deletion")

		newest, _, _ := l.Newest(1, nil, nil)
		remove(newest[0].Room, newest[0].Part)
		expect("another's deletion on the page")

		copyIn(anyName())
		remove(anyName())
		_ = l.Rescan()
		expect("a scan")
		time.Sleep(20 * time.Millisecond) // scans are further apart than the resolution of a folder's time
	}
}
