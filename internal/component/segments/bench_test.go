//go:build bench

package segments

import (
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// Memory must grow by less than the playlist. The time is simulated, but syncing 10,000 segments takes minutes.
func TestBenchEgressMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newEgressLab(t, false)
		measure := func(segments int) (heap, playlist, state int64) {
			for len(l.list) < segments {
				l.cut(10)
				l.publishAll()
				time.Sleep(10 * time.Second)
			}
			var m runtime.MemStats
			runtime.GC()
			runtime.GC()
			runtime.ReadMemStats(&m)
			return int64(m.HeapAlloc), fileSize(filepath.Join(l.Resources, store.ExportFolder, "out"), "all.m3u8"), int64(len(l.seat.Saved().State))
		}

		heap, playlist, state := measure(1000)
		laterHeap, laterPlaylist, laterState := measure(10_000)
		t.Logf("the heap has grown by %d bytes, the playlist by %d, and the state from %d to %d", laterHeap-heap, laterPlaylist-playlist, state, laterState)
		if laterHeap-heap > laterPlaylist-playlist || laterState > state+10 {
			t.Fail()
		}
	})
}

// The segments are made at once, so the test moves the time of the last full playlist instead of waiting.
func TestBenchPlaylistUploads(t *testing.T) {
	const day, duration = 24 * time.Hour, 4 * time.Second
	l := unstartedLab(t, true)
	l.options["segmentDuration"], l.bucket.unchecked = int(duration.Seconds()), true
	l.begin(component.Saved{}, false)

	var slowest time.Duration
	for range day / duration {
		l.fullAt = l.fullAt.Add(-duration)
		began := time.Now()
		l.send(1)
		slowest = max(slowest, time.Since(began))
	}

	uploaded := l.bucket.received[".m3u8"]
	t.Logf("a day uploads %.2f GB of playlists; the slowest segment took %v with its playlists", float64(uploaded)/1e9, slowest)
	if uploaded > 2e9 {
		t.Error("the target is 2 GB")
	}
}
