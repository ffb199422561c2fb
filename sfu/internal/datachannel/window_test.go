package datachannel

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fileBesideAudio sends a file in chunks as LiveKit's SDKs do. It returns the time until the last one has arrived,
// and how much longer than the path's delay each packet of audio took in the meantime, in ascending order.
func (w *world) fileBesideAudio(size int) (took time.Duration, audio []time.Duration) {
	const chunk = 15_000
	c, got := w.connectStamped()
	began, chunks := time.Now(), 0
	for ; size > 0; size, chunks = size-chunk, chunks+1 {
		check(w.t, c.Send(reliably("reliable", stamped('f', min(size, chunk)))))
	}
	var mu sync.Mutex
	until(w.t, "the file arrives", func() bool {
		synctest.Wait() // so that audio queues behind the data of the same instant
		sent := time.Now()
		w.down.carry(make([]byte, 100), func([]byte) {
			mu.Lock()
			defer mu.Unlock()
			audio = append(audio, time.Since(sent)-w.down.delay)
		})
		got.mu.Lock()
		defer got.mu.Unlock()
		return len(got.byKind['f']) == chunks
	})
	took = time.Since(began)
	time.Sleep(5 * time.Second)
	mu.Lock()
	defer mu.Unlock()
	slices.Sort(audio)
	return took, audio
}

// The limits for audio up to 4 Mbit/s are those of a window that never doubles.
func TestFileStartsFastOnlyOnAWideLink(t *testing.T) {
	for _, c := range []struct {
		kbits      int
		took, most time.Duration // in milliseconds
	}{{500, 3800, 200}, {1000, 1900, 150}, {2000, 1250, 50}, {4000, 900, 25}, {10_000, 750, 20}, {50_000, 750, 20}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, 0, c.kbits*125)
			w.up.delay, w.down.delay = 50*time.Millisecond, 50*time.Millisecond
			took, audio := w.fileBesideAudio(200_000)
			most := audio[len(audio)-1]
			if took > c.took*time.Millisecond || most > c.most*time.Millisecond {
				t.Errorf("at %d kbit/s the file takes %v, and audio waits up to %v", c.kbits, took, most)
			}
		})
	}
}
