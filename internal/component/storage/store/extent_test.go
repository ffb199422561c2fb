package store

import (
	"os"
	"testing"
	"time"
)

func TestOutcomeMeasuresWhatWasUploaded(t *testing.T) {
	readable := func(_ string, files map[string]string) (d time.Duration) {
		for _, path := range files {
			if _, err := os.Stat(path); err == nil {
				d += time.Second
			}
		}
		return d
	}

	for _, persistent := range []bool{false, true} {
		s, n := newFakeStore(t), startNode(t, Options{Duration: readable})
		e := s.hls()
		e.Keep = persistent
		for number := range 2 { // the second one does not count the first
			var want Extent
			for _, content := range streamFiles(number) {
				want.Duration, want.Size = want.Duration+time.Second, want.Size+int64(len(content))
			}

			n.record("one", e, streamFiles(number))
			if o := n.outcome(); o.Extent != want || !o.Uploaded {
				t.Errorf("persistent=%t: %+v, want %+v", persistent, o, want)
			}
		}
	}
}
