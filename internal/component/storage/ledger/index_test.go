package ledger

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

func TestRecordingIsOpenUntilItsNotification(t *testing.T) {
	w := newWorld(t)
	a, b := w.nodes[0], w.nodes[1]
	syncAll := func() {
		for _, n := range w.nodes {
			n.sync()
		}
	}

	a.begin(true)()
	finish := b.begin(false)
	syncAll()
	if !a.IsOpen("r", "part_0") || a.IsOpen("other", "part_0") || a.IsOpen("r", "part_9") {
		t.Error("only the parts of the recording that runs on another node should be open")
	}

	finish()
	syncAll()
	syncAll()
	if a.IsOpen("r", "part_0") || len(a.index.changed) > 0 || len(a.Manifests("")) != 1 {
		t.Error("the recording should be at rest, and listed")
	}
}

// BenchmarkContestAndSync is the work of a start, apart from the disk. All recordings have asked for one key.
func BenchmarkContestAndSync(b *testing.B) {
	for _, earlier := range []int{200, 20_000} {
		b.Run(fmt.Sprint(earlier), func(b *testing.B) {
			n := &node{Ledger: &Ledger{}, world: &world{now: time.Now()}}
			n.Open(Options{Root: b.TempDir(), Uploads: n, Logger: slog.New(slog.DiscardHandler), Report: func(store.Outcome) {}})
			var last *entry
			for i := range earlier {
				parts := []Part{{Name: "part_0", Location: "at"}}
				last, _ = n.learn(Manifest{Room: fmt.Sprint(i), Component: fmt.Sprint(i), Parts: parts, Last: "part_0", Reported: true, Requested: []string{"key"}})
			}

			n.sync()
			for b.Loop() {
				n.index.contest(last, "key")
				n.sync()
				n.Manifests("")
			}
		})
	}
}
