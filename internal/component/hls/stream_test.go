package hls

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/race"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

var testHeader = &mp4.Header{Data: []byte("init"), Width: 640, Height: 360, Codecs: "avc1.42c01e,mp4a.40.2"}

// addPart adds one of half a second that holds its own name.
func addPart(s *stream, c mp4.Chunk) {
	number, index := s.nextPart()
	if s.elapsed == 0 {
		c.Header = testHeader
	}
	c.Data, c.Duration, c.At, c.Independent = []byte(partName(number, index)), 0.5, int64(s.elapsed*1e9), index == 0
	s.add(c)
}

// addSegments adds some of four seconds, and writes them.
func addSegments(s *stream, count int) {
	for i := range 8 * count {
		addPart(s, mp4.Chunk{EndsSegment: i%8 == 7})
	}
	settle(s)
}

func addEnd(s *stream) {
	addPart(s, mp4.Chunk{EndsSegment: true, EndsStream: true})
	s.end(false)
	settle(s)
}

// content is "" for no file.
func content(f *File, _ int) string {
	if f == nil {
		return ""
	}
	defer f.Close()
	data, _ := io.ReadAll(f)
	return string(data)
}

func parse(t *testing.T, text string) *hlscheck.Playlist {
	t.Helper()
	p, err := hlscheck.Parse(text)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return p
}

// fetchPlaylist validates the media playlist in both encodings. It is nil if there is none.
func fetchPlaylist(t *testing.T, s *stream, query string) *hlscheck.Playlist {
	t.Helper()
	values, _ := url.ParseQuery(query)
	f, status := s.open(t.Context(), spool.MediaName, values)
	if f == nil {
		return nil
	}
	text := content(f, status)
	unpacked, err := gzip.NewReader(f.Gzipped())
	if err != nil {
		t.Fatal(err)
	}
	unpacked.Multistream(false) // browsers read only the first member
	if again, err := io.ReadAll(unpacked); err != nil || string(again) != text {
		t.Fatalf("%v: gzip has\n%s\nof\n%s", err, again, text)
	}
	return parse(t, text)
}

// TestEveryVersionOfThePlaylist also checks that files stay for as long as RFC 8216 §6.2.2 says.
func TestEveryVersionOfThePlaylist(t *testing.T) {
	for _, o := range []streamOptions{{}, {window: 6}, {lowLatency: true}, {lowLatency: true, window: 1}, {lowLatency: true, window: 50}} {
		t.Run(fmt.Sprint(o.lowLatency, o.window), func(t *testing.T) {
			random, playable := seed.Rand(t), 0
			o.playable = func() { playable++ }
			s := testStream(t, t.TempDir(), o)
			var before *hlscheck.Playlist
			promised := map[string]float64{} // until when a file is served
			for i := 0; !s.ended; i++ {
				_, index := s.nextPart()
				c := mp4.Chunk{EndsSegment: index == 11 || random.IntN(4) == 0 || i == 400, EndsStream: i == 400}
				if index == 0 && random.IntN(6) == 0 {
					c.Header = testHeader
				}
				if addPart(s, c); random.IntN(9) == 0 {
					settle(s)
				}
				p := fetchPlaylist(t, s, "")
				if (p != nil) != (playable == 1) || p != nil && (len(p.Segments) < 3 || p.Ended != c.EndsStream) {
					t.Fatalf("playable %d times, with %+v", playable, p)
				} else if p == nil {
					continue
				}
				delta := fetchPlaylist(t, s, "_HLS_skip=YES")
				parse(t, content(s.open(t.Context(), spool.IndexName, nil)))
				if before == nil {
					before = p
				}
				if err := errors.Join(p.Follows(before), delta.Follows(p), p.Follows(delta)); err != nil {
					t.Fatal(err)
				}
				if length := p.Duration(); o.window > 0 && length > max(o.window, minWindow)+13 || o.window == 0 && p.Sequence > 0 ||
					o.lowLatency && !p.Ended && delta.Duration() > skipAfter+7 {
					t.Fatalf("%v s from segment %d on, %v s in the delta update", length, p.Sequence, delta.Duration())
				}
				before = p
				for _, segment := range p.Segments {
					for _, part := range segment.Parts {
						promised[part.URI] = s.elapsed + 3*targetDuration
					}
					if segment.URI != "" {
						promised[segment.URI], promised[segment.Map] = s.elapsed+p.Duration(), s.elapsed+p.Duration()
					}
				}
				for name, until := range promised {
					if until < s.elapsed || i%10 != 0 {
						continue
					}
					got := content(s.open(t.Context(), name, nil))
					if first := strings.Replace(name, spool.Track+".m4s", spool.Track+"_0_part.m4s", 1); got != "init" && !strings.HasPrefix(got, first) || strings.HasSuffix(name, "_part.m4s") && got != name {
						t.Fatalf("at %v s, %s is %q", s.elapsed, name, got)
					}
				}
			}
			settle(s)
			if files, _ := filepath.Glob(filepath.Join(s.disk.folder, "*.m4s")); o.window > 0 && len(files) > s.next*3/4 {
				t.Errorf("%d of %d segments are still on disk", len(files), s.next)
			}
		})
	}
}

func TestBlockingRequests(t *testing.T) {
	const never = -1
	for request, want := range map[string]struct{ status, parts int }{ // segment 3 has two parts so far, and gets four
		spool.MediaName + "?_HLS_msn=0":                    {200, 0},
		spool.MediaName + "?_HLS_msn=3&_HLS_part=1":        {200, 0},
		spool.MediaName + "?_HLS_msn=2&_HLS_part=50":       {200, 0},
		spool.MediaName + "?_HLS_msn=3&_HLS_part=2":        {200, 1},
		spool.MediaName + "?_HLS_msn=3":                    {200, 2},
		spool.MediaName + "?_HLS_msn=3&_HLS_part=4":        {200, 3},
		deltaName + "?_HLS_msn=4&_HLS_part=1":              {200, 4},
		spool.MediaName + "?_HLS_msn=5":                    {503, never},
		spool.MediaName + "?_HLS_msn=6":                    {400, 0},
		spool.MediaName + "?_HLS_msn=3&_HLS_part=8":        {400, 0},
		spool.MediaName + "?_HLS_part=1":                   {400, 0},
		spool.MediaName + "?_HLS_msn=3&_HLS_part=-1":       {400, 0},
		spool.MediaName + "?_HLS_msn=99999999999999999999": {400, 0},
		spool.IndexName + "?_HLS_skip=YES":                 {200, 0},
		partName(3, 2):                                     {200, 1},
		partName(4, 0):                                     {200, 3},
		partName(2, 8):                                     {404, 0},
		partName(5, 0):                                     {404, 0},
		spool.SegmentName(3):                               {404, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := testStream(t, t.TempDir(), streamOptions{lowLatency: true})
			addSegments(s, 3)
			addPart(s, mp4.Chunk{})
			addPart(s, mp4.Chunk{})
			target, _ := url.Parse(request)
			done := make(chan int, 1)
			go func() {
				f, status := s.open(t.Context(), target.Path, target.Query())
				content(f, status)
				done <- status
			}()
			parts := 0
			for synctest.Wait(); len(done) == 0 && parts < 6; synctest.Wait() {
				parts++
				addPart(s, mp4.Chunk{EndsSegment: parts == 2})
			}
			if len(done) == 0 {
				parts = never
			}
			if status := <-done; status != want.status || parts != want.parts {
				t.Errorf("%s: %d after %d parts", request, status, parts)
			}
		})
	}
}

// TestEndedStreamIsServed for as long as its playlist, also beside the room's next stream.
func TestEndedStreamIsServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Streams
		get := func(name string) string {
			return content(l.Open(t.Context(), "r", AnyLife, name, url.Values{"_HLS_msn": {"11"}, "_HLS_skip": {"YES"}}))
		}
		first, released := testStream(t, t.TempDir(), streamOptions{lowLatency: true}), make(chan struct{})
		l.begin("r", first)
		addSegments(first, 10)
		waited := make(chan string)
		go func() { waited <- get(spool.MediaName) }()
		synctest.Wait()
		addEnd(first)
		l.end("r", first, ending{release: func() { close(released) }})
		final := <-waited
		if p := parse(t, final); !p.Ended || p.Duration() != 40.5 || l.Live("r", AnyLife) || !l.Serves("r", AnyLife) || get(spool.IndexName) == "" {
			t.Fatalf("after the end:\n%s", final)
		}

		second := testStream(t, t.TempDir(), streamOptions{})
		l.begin("r", second)
		addSegments(second, 2)
		if get(spool.MediaName) != final || get(spool.IndexName) != "" {
			t.Error("the second stream is served before it is playable")
		}
		addSegments(second, 1)
		if p := parse(t, get(spool.MediaName)); p.Ended || p.Sequence != 11 || p.Segments[0].Map != spool.InitName(1) {
			t.Errorf("the second stream: %+v", p)
		}
		time.Sleep(41 * time.Second)
		if get(spool.SegmentName(0)) == "" || get(spool.InitName(0)) == "" {
			t.Error("the first stream is gone too early")
		}
		<-released
		if get(spool.SegmentName(0)) != "" || get(spool.SegmentName(11)) == "" {
			t.Error("the wrong stream is gone")
		}
	})
}

func TestEndedStreamGoesEarly(t *testing.T) {
	for why, act := range map[string]func(l *Streams, folder string, low chan struct{}){
		"the node stops":           func(l *Streams, _ string, _ chan struct{}) { l.Close() },
		"its recording is deleted": func(_ *Streams, folder string, _ chan struct{}) { _ = os.RemoveAll(folder) },
		"the disk is nearly full": func(_ *Streams, _ string, low chan struct{}) {
			low <- struct{}{}
			time.Sleep(spaceCheck + time.Second)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var l Streams
			defer l.Close()
			folder, low := t.TempDir(), make(chan struct{}, 1)
			s := testStream(t, folder, streamOptions{})
			l.begin("r", s)
			addSegments(s, 50)
			addEnd(s)
			l.end("r", s, ending{release: func() {}, stored: folder, needed: func() bool { return len(low) > 0 }})
			time.Sleep(time.Minute)
			served := l.Serves("r", AnyLife)
			act(&l, folder, low)
			if !served || l.Serves("r", AnyLife) {
				t.Errorf("%s: served before: %v, and after: %v", why, served, l.Serves("r", AnyLife))
			}
		})
	}
}

// TestSegmentThatCannotBeWritten is served from memory while it is new, and then leaves the playlist.
func TestSegmentThatCannotBeWritten(t *testing.T) {
	folder := t.TempDir()
	s := testStream(t, folder, streamOptions{})
	s.disk.Queue = spool.NewQueue(func(error) {})
	if err := os.Mkdir(filepath.Join(folder, spool.SegmentName(4)), 0o755); err != nil {
		t.Fatal(err)
	}
	addSegments(s, 3)
	before := fetchPlaylist(t, s, "")
	for range 20 {
		addSegments(s, 1)
		p := fetchPlaylist(t, s, "")
		if err := p.Follows(before); err != nil || content(s.open(t.Context(), p.Segments[0].URI, nil)) == "" {
			t.Fatalf("%v: %+v", err, p.Segments[0])
		}
		before = p
	}
	if before.Sequence != 5 {
		t.Errorf("the playlist starts with segment %d", before.Sequence)
	}
}

// TestAppendToAnOldRecording: 1528153 stored a segment as long as the publishers were away.
func TestAppendToAnOldRecording(t *testing.T) {
	folder := t.TempDir()
	if err := os.CopyFS(folder, os.DirFS("../../../testdata/formats/recording-1")); err != nil {
		t.Fatal(err)
	}
	read := func(name string) string { return content(diskFile(folder, name), 0) }
	old := strings.NewReplacer("2.03884", "17.5", ":2026-", ":2020-").Replace(read(spool.MediaName))
	if err := os.WriteFile(filepath.Join(folder, spool.MediaName), []byte(old), 0o644); err != nil {
		t.Fatal(err)
	}
	var l Streams
	index, s := read(spool.IndexName), testStream(t, folder, streamOptions{persistent: true})
	l.begin("r", s)
	addSegments(s, 3)
	if p := parse(t, read(spool.MediaName)); len(p.Segments) != 5 || p.Target != 18 || !p.Segments[2].Discontinuity {
		t.Errorf("stored: %+v", p)
	}
	get := func(name string) string { return content(l.OpenEarlier("r", name), 0) }
	if p := parse(t, get(spool.MediaName)); len(p.Segments) != 2 || get(spool.IndexName) != index || get(spool.InitName(0)) == "" || get(spool.SegmentName(1)) == "" || get(spool.SegmentName(2)) != "" {
		t.Errorf("the earlier recording: %+v", p)
	}
}

// longStream has so many segments, which are not on disk.
func longStream(t testing.TB, segments int) *stream {
	s := testStream(t, t.TempDir(), streamOptions{lowLatency: true, persistent: true})
	list := s.disk.playlists[0]
	for i := range 8 * segments {
		addPart(s, mp4.Chunk{EndsSegment: i%8 == 7})
		s.disk.Queue = spool.NewQueue(nil)
	}
	list.segments, s.disk.header = append(list.segments, s.segments...), testHeader
	watchedSegment(s)
	return s
}

// watchedSegment adds a segment, with the requests of a viewer after each part.
func watchedSegment(s *stream) {
	for i := range 8 {
		addPart(s, mp4.Chunk{EndsSegment: i == 7})
		settle(s)
		for _, name := range []string{spool.IndexName, spool.MediaName, deltaName} {
			f, _ := s.open(context.Background(), name, nil)
			f.Gzipped()
		}
	}
}

// written is how many bytes the process has written, where the system says so.
func written() (n int) {
	text, _ := os.ReadFile("/proc/self/io")
	_, text, _ = bytes.Cut(text, []byte("wchar:"))
	_, _ = fmt.Sscan(string(text), &n)
	return n
}

// TestCostDoesNotGrow takes the cheapest of some segments, because buffers double now and then.
// The race detector empties pools, which costs allocations.
func TestCostDoesNotGrow(t *testing.T) {
	s := longStream(t, 9000) // ten hours
	allocated, wrote := uint64(1<<60), 1<<60
	for range 20 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		began := written()
		watchedSegment(s)
		runtime.ReadMemStats(&after)
		allocated, wrote = min(allocated, after.TotalAlloc-before.TotalAlloc), min(wrote, written()-began)
	}
	f, status := s.open(t.Context(), spool.MediaName, nil)
	plain, packed := len(content(f, status)), len(content(&File{ReadSeeker: f.Gzipped()}, 0))
	t.Logf("a segment allocates %d bytes and writes %d; the playlist has %d, or %d compressed", allocated, wrote, plain, packed)
	if allocated > uint64(race.Size(plain, 1<<30)) || wrote > 4000 || packed > plain/8 || len(fetchPlaylist(t, s, "").Segments) != 9021 {
		t.Error("that is too much")
	}
}

func BenchmarkSegment(b *testing.B) {
	for _, segments := range []int{100, 9000} {
		b.Run(fmt.Sprint("after ", segments), func(b *testing.B) {
			for s := longStream(b, segments); b.Loop(); {
				watchedSegment(s)
			}
		})
	}
}

func TestShortLastPartIsListedWithThePartBeforeIt(t *testing.T) {
	for name, next := range map[string]func(*stream){
		"short part":        func(s *stream) { s.add(mp4.Chunk{Data: []byte("short"), Duration: 0.05, EndsSegment: true}) },
		"segmenter failure": func(s *stream) { s.end(false) },
	} {
		s := testStream(t, t.TempDir(), streamOptions{lowLatency: true})
		addSegments(s, 3)
		addPart(s, mp4.Chunk{BeforeShort: true})
		if p := fetchPlaylist(t, s, ""); len(p.Segments) != 3 || p.Hint != partName(3, 0) {
			t.Errorf("before the %s: %+v", name, p)
		}
		next(s)
		settle(s)
		last := fetchPlaylist(t, s, "").Segments[3]
		if data := content(s.open(t.Context(), last.URI, nil)); strings.TrimSuffix(data, "short") != partName(3, 0) {
			t.Errorf("after the %s, segment %+v has %q", name, last, data)
		}
	}
}
