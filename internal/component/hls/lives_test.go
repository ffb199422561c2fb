package hls

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// storingStreams has an empty directory for the room "r", or a copy of a sample.
func storingStreams(t testing.TB, sample string) *Streams {
	l := &Streams{Resources: t.TempDir()}
	err := os.MkdirAll(l.storedFolder("r"), 0o755)
	if err == nil && sample != "" {
		err = os.CopyFS(l.storedFolder("r"), os.DirFS("../../../testdata/formats/"+sample))
	}
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// streamOf is a persistent stream of a room with some lives.
func streamOf(t testing.TB, l *Streams, lives ...int64) *stream {
	return testStream(t, l.storedFolder("r"), streamOptions{persistent: true, lives: func() []int64 { return lives }})
}

// expectStored checks that a life gets the segments with some numbers, their init segments, and no other media.
func expectStored(t *testing.T, l *Streams, life int64, numbers ...int) {
	t.Helper()
	get := func(name string) string { return content(l.OpenStored("r", life, name), 0) }

	var want, listed, media []string
	for _, number := range numbers {
		want = append(want, spool.SegmentName(number))
	}
	if text := get(spool.MediaName); text != "" {
		for _, s := range parse(t, text).Segments {
			listed, media = append(listed, s.URI), append(media, s.URI, s.Map)
		}
	}
	if !slices.Equal(listed, want) || (get(spool.IndexName) != "") != (len(want) > 0) {
		t.Errorf("life %d has the index %q and lists %q, want %q", life, get(spool.IndexName), listed, want)
	}

	files, _ := filepath.Glob(filepath.Join(l.storedFolder("r"), "muxed_*"))
	for _, file := range files {
		name, whole := filepath.Base(file), ""
		if slices.Contains(media, name) {
			whole = content(diskFile(l.storedFolder("r"), name), 0)
		}
		if got := get(name); got != whole {
			t.Errorf("life %d gets %d bytes of %s, want %d", life, len(got), name, len(whole))
		}
	}
}

func expectLatest(t *testing.T, l *Streams, want int64, wantUnfinished bool) {
	t.Helper()
	if life, unfinished := l.LatestLife("r"); life != want || unfinished != wantUnfinished {
		t.Errorf("the latest life is %d (unfinished: %v), want %d (%v)", life, unfinished, want, wantUnfinished)
	}
}

func TestStreamWithoutLivesIsOneLife(t *testing.T) {
	l := storingStreams(t, "recording-1")
	expectLatest(t, l, unnamedLife, false)
	expectStored(t, l, unnamedLife, 0, 1)
	expectStored(t, l, 10)

	s := streamOf(t, l, 10)
	s.wallClock = func(at int64) time.Time { return time.Date(2100, 1, 1, 0, 0, 0, int(at), time.UTC) } // after the sample
	l.begin("r", s)
	addSegments(s, 2)
	expectLatest(t, l, 10, true)
	expectStored(t, l, unnamedLife, 0, 1)
	expectStored(t, l, 10)

	l.suspend("r", s)
	expectLatest(t, l, 10, false)
	expectStored(t, l, unnamedLife, 0, 1)
	expectStored(t, l, 10, 2, 3)
	expectStored(t, l, AnyLife, 0, 1, 2, 3)
}

func TestSampleWithLives(t *testing.T) {
	const first, merged, latest = 1797854730000000, 1797858320000000, 1797858330000000
	l := storingStreams(t, "recording-2")
	expectLatest(t, l, latest, false)
	expectStored(t, l, first, 0)
	expectStored(t, l, merged, 1)
	expectStored(t, l, latest, 1)
	expectStored(t, l, unnamedLife)
}

func TestFolderOfAnotherServerIsOneLife(t *testing.T) {
	l := storingStreams(t, "")
	if err := os.WriteFile(filepath.Join(l.storedFolder("r"), "video.m3u8"), []byte("#EXTM3U\n"), 0o644); err != nil {
		t.Fatal(err)
	}

	expectLatest(t, l, unnamedLife, false)
	if content(l.OpenStored("r", unnamedLife, "video.m3u8"), 0) == "" || l.OpenStored("r", 10, "video.m3u8") != nil {
		t.Error("the playlist must be served to its life alone")
	}
}

func TestStoredLivesThatMerge(t *testing.T) {
	l := storingStreams(t, "")
	began := time.Now()
	add := func(lives ...int64) {
		s := streamOf(t, l, lives...)
		began = began.Add(time.Minute)
		s.wallClock = func(at int64) time.Time { return began.Add(time.Duration(at)) }
		addSegments(s, 1)
	}

	add(10)
	add(20)
	expectStored(t, l, 20, 1)

	add(30, 20)
	expectStored(t, l, 10, 0)
	expectStored(t, l, 20, 1, 2)
	expectStored(t, l, 30, 1, 2)

	add(30) // the room with the life 20 turns out to have been deleted
	expectStored(t, l, 20, 1, 2)
	expectStored(t, l, 30, 2, 3)
}

func TestContinuedStreamClaimsOnlyItsOwnSegments(t *testing.T) {
	const life = 5_000_000
	list := []*segment{
		{number: 3, begun: time.Unix(6, 0)},                    // of an earlier component
		{number: 4, begun: time.Unix(4, 0)},                    // of an earlier room on this node
		{number: 5, begun: time.Unix(6, 0), lives: []int64{9}}, // likewise, with a wrong clock
		{number: 6, begun: time.Unix(6, 0)},
	}
	claimUnnamed(list, 4, []int64{life})
	if own := segmentsOf(list, life); !slices.Equal(own, list[3:]) {
		t.Errorf("the life has %d segments, want only the last", len(own))
	}
}

func TestStoredCacheIsBounded(t *testing.T) {
	var cache storedCache
	for i := range 3 {
		folder := t.TempDir()
		if err := os.WriteFile(filepath.Join(folder, spool.MediaName), make([]byte, maxStoredText/2), 0o644); err != nil {
			t.Fatal(err)
		}

		s := cache.get(folder)
		if s == nil || cache.get(folder) != s || len(cache.byFolder) != min(i+1, 2) {
			t.Fatalf("after %d streams, the cache has %d, or has read one again", i+1, len(cache.byFolder))
		}
	}
}

// BenchmarkStoredFile opens the files of ten hours, as the API token and as a signed URL do.
func BenchmarkStoredFile(b *testing.B) {
	l := storingStreams(b, "")
	s := streamOf(b, l, 10)
	addSegments(s, 1)
	list := s.disk.playlists[0]
	for number := 1; number < 9000; number++ {
		list.segments = append(list.segments, &segment{number: number, duration: 4, complete: true, lives: []int64{10}})
	}
	if err := list.rewrite(nil); err != nil {
		b.Fatal(err)
	}

	for _, life := range []int64{AnyLife, 10} {
		for _, name := range []string{spool.MediaName, spool.SegmentName(0)} {
			b.Run(fmt.Sprint(life, filepath.Ext(name)), func(b *testing.B) {
				for b.Loop() {
					_ = l.OpenStored("r", life, name).Close()
				}
			})
		}
	}
}
