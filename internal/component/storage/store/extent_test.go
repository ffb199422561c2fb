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

func TestUploadedStreamHasAnIDIfItStays(t *testing.T) {
	for persistent, want := range map[bool]string{false: "", true: "0a"} {
		s, n := newFakeStore(t), startNode(t, Options{Stream: func(string, Entry) (string, Extent) { return "0a", Extent{Size: 1} }})
		e := s.hls()
		e.Keep = persistent

		n.record("one", e, streamFiles(0))
		if o := n.outcome(); o.Stream != want || o.Size <= 1 {
			t.Errorf("persistent=%t: %+v, want the id %q and the size of the upload", persistent, o, want)
		}
	}
}
