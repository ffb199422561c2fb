package hls

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
)

// checkingBucket takes objects, and fails its test for a playlist that is invalid or names a missing one.
type checkingBucket struct {
	t *testing.T

	mu        sync.Mutex
	objects   map[string]bool
	playlists map[string]*hlscheck.Playlist
	refuses   func() bool
}

func (b *checkingBucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refuses != nil && b.refuses() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}

	name := path.Base(r.URL.Path)
	if b.objects[name] = true; path.Ext(name) != ".m3u8" {
		return
	}
	p, err := hlscheck.Parse(string(body))
	if before := b.playlists[name]; before != nil && p.Event && !p.Ended {
		err = errors.Join(err, p.Follows(before))
	}
	if err != nil || slices.ContainsFunc(p.Segments, func(s hlscheck.Segment) bool { return !b.objects[s.URI] || !b.objects[s.Map] }) {
		b.t.Errorf("%s is invalid, or names a missing object: %v\n%s", name, err, body)
	}
	b.playlists[name] = p
}

func (b *checkingBucket) refuse(when func() bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuses = when
}

// numbers are those in the names of a playlist's segments.
func (b *checkingBucket) numbers(playlist string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var numbers []string
	for _, s := range b.playlists[playlist].Segments {
		numbers = append(numbers, strings.TrimSuffix(strings.TrimPrefix(s.URI, "part_0"), ".m4s"))
	}
	return strings.Join(numbers, " ")
}

type noNodes struct{ nodes.Cluster }

func (noNodes) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

// egressLab runs an egress step by step, with chunks in place of media.
type egressLab struct {
	*publisher
	t       *testing.T
	kind    Kind
	options component.Options
	bucket  *checkingBucket
	ends    chan component.Progress
	writer  *segmentWriter
	origin  time.Time
	at      time.Duration // of the next chunk
	header  *mp4.Header   // likewise
}

func newEgressLab(t *testing.T, withBucket bool) *egressLab {
	l := &egressLab{t: t, ends: make(chan component.Progress, 1), origin: time.Now(), options: component.Options{
		component.EgressOption: "tag", "playlist": "out/all.m3u8", "livePlaylist": "out/live.m3u8", "segmentPrefix": "part", "segmentDuration": 1,
	}}
	if withBucket {
		l.bucket = &checkingBucket{t: t, objects: map[string]bool{}, playlists: map[string]*hlscheck.Playlist{}}
		server := httptest.NewServer(l.bucket)
		t.Cleanup(server.Close)
		l.options["s3"] = map[string]any{"endpoint": server.URL + "/s3", "region": "us-east-1", "bucket": "media", "accessKeyId": "a", "secretAccessKey": "b"}
	}

	l.kind = Kind{Resources: t.TempDir(), Streams: &Streams{Nodes: noNodes{}}, Progress: func(p component.Progress) {
		if p.Stage == component.Ended {
			l.ends <- p
		}
	}}
	l.kind.Uploads = store.New(t.Context(), store.Options{Root: l.kind.Resources, Report: func(o store.Outcome) { ReportOutcome(l.kind.Progress, o) }})
	t.Cleanup(func() { _ = l.kind.Uploads.Close(context.Background()) })
	l.begin(component.Saved{}, false)
	return l
}

func (l *egressLab) begin(previous component.Saved, orderly bool) {
	e := l.kind.newEgress(component.NewSeat(component.SeatOptions{Room: "r", ID: "c", Previous: previous}), l.options)
	if err := e.open(orderly); err != nil {
		l.t.Fatal(err)
	}
	l.publisher, l.writer, l.header = &publisher{egress: e, storedInit: -1}, &segmentWriter{egress: e, origin: l.origin}, &mp4.Header{Data: []byte("init")}

	var p splicer
	l.writer.open(&p, orderly)
	p.begin(int64(l.at))
	l.writer.disk.close() // run then returns when it is idle
}

func (l *egressLab) cut(segments int) {
	for range segments {
		l.writer.add(mp4.Chunk{Data: []byte("media"), Duration: 1, At: int64(l.at), Header: l.header, EndsSegment: true})
		l.at, l.header = l.at+time.Second, nil
		_ = l.writer.disk.run(l.t.Context())
	}
}

func (l *egressLab) publishAll() {
	for worked := true; worked; {
		var err error
		if worked, err = l.step(l.t.Context()); err != nil {
			return
		}
	}
}

// move begins the next run. After a crash, that has an earlier state.
func (l *egressLab) move(afterCrash *component.Saved) {
	l.leave()
	if afterCrash != nil {
		l.begin(*afterCrash, false)
	} else {
		l.begin(l.seat.Saved(), true)
	}
}

func (l *egressLab) collectOnce() {
	ctx, cancel := context.WithCancel(l.t.Context())
	cancel()
	l.collect(ctx)
}

func (l *egressLab) end() component.Progress {
	l.t.Helper()
	l.finish(nil)
	testkit.Within(l.t, time.Minute, "the egress ends", func() bool { l.kind.Uploads.Retry(); return len(l.ends) > 0 })
	return <-l.ends
}

func (l *egressLab) expect(playlist, numbers string) {
	l.t.Helper()
	if got := l.bucket.numbers(playlist); got != numbers {
		l.t.Errorf("%s has %s, want %s", playlist, got, numbers)
	}
}

func always() bool { return true }

func TestPlaylistsWaitForTheSegmentsOfAnEarlierRun(t *testing.T) {
	l := newEgressLab(t, true)
	l.cut(2)
	l.publishAll()
	l.bucket.refuse(always)
	l.cut(2)
	l.publishAll()

	l.move(nil)
	l.bucket.refuse(nil)
	l.awaitUntil = time.Now().Add(time.Hour)
	l.cut(2)
	l.publishAll()
	l.expect("all.m3u8", "0000 0001")

	l.collectOnce()
	l.publishAll()
	l.expect("all.m3u8", "0000 0001 0002 0003 0004 0005")
	l.expect("live.m3u8", "0001 0002 0003 0004 0005")
	if p := l.end(); p.Err != nil || p.Problem != "" || p.Segments != 6 || p.Size != 30 || p.Duration != 6*time.Second || !strings.HasSuffix(p.LiveLocation, "/media/out/live.m3u8") {
		t.Errorf("%+v", p)
	}
}

func TestOnlyTheFinalPlaylistHasLateSegments(t *testing.T) {
	for _, returns := range []bool{true, false} {
		l := newEgressLab(t, true)
		l.cut(1)
		l.publishAll()
		l.cut(2)
		saved := l.seat.Saved()
		l.cut(1)

		l.move(&saved)
		l.awaitUntil = time.Time{}
		l.cut(1)
		l.publishAll()
		l.expect("live.m3u8", "1003")
		if returns {
			l.collectOnce()
		}
		l.cut(1)
		l.publishAll()
		l.expect("all.m3u8", "0000 1003 1004")

		p := l.end()
		l.expect("live.m3u8", "1003 1004")
		if returns {
			l.expect("all.m3u8", "0000 0001 0002 0003 1003 1004")
			continue
		}
		if !strings.HasPrefix(p.Problem, "2 segments are missing") {
			t.Errorf("%+v", p)
		}

		l.kind.Streams.Leftovers.Sweep(0, func(string, string) bool { return true })
		testkit.Within(t, time.Minute, "the rest is stored", func() bool { return l.kind.Uploads.Unfinished() == 0 })
		l.expect("all.m3u8", "0000 1003 1004")
		l.expect("all_until_00003.m3u8", "0000 0001 0002 0003")
	}
}

func TestNoSegmentIsLostInRandomFaults(t *testing.T) {
	for number := range uint64(6) {
		random, faults := rand.New(rand.NewPCG(number, 1)), rand.New(rand.NewPCG(number, 2))
		l, cut := newEgressLab(t, true), 1
		l.bucket.refuse(func() bool { return faults.IntN(3) == 0 })
		l.cut(1)
		for range 40 {
			switch random.IntN(8) {
			case 0:
				l.move(nil)
			case 1:
				saved, unsaved := l.seat.Saved(), random.IntN(2)
				l.cut(unsaved)
				l.move(&saved)
				cut += unsaved
			case 2:
				l.collectOnce()
			case 3:
				l.awaitUntil = time.Time{}
			case 4, 5:
				l.cut(1)
				cut++
			default:
				l.publishAll()
			}
		}

		l.collectOnce()
		if p := l.end(); p.Err != nil || p.Segments != cut || len(strings.Fields(l.bucket.numbers("all.m3u8"))) != cut {
			t.Errorf("seed %d: of %d segments: %+v", number, cut, p)
		}
	}
}

func TestStoredEgressReportsLossesButNoDelay(t *testing.T) {
	l := newEgressLab(t, true)
	l.seat.NoteLoss("crash", errInterrupted)
	l.bucket.refuse(always)
	l.cut(2)

	closing := make(chan struct{})
	close(closing)
	l.publish(t.Context(), closing)
	if problem := l.seat.Problem().Current; !strings.Contains(problem, errDelayed.Error()) {
		t.Errorf("in the outage, the problem is %q", problem)
	}

	l.bucket.refuse(nil)
	if p := l.end(); p.Segments != 2 || p.Problem != errInterrupted.Error() {
		t.Errorf("at the end: %+v", p)
	}
}

func TestLivePlaylistKeepsThreeTargetDurations(t *testing.T) {
	var list entries
	for n, duration := range []int64{2000, 2000, 2000, 2000, 300, 400, 500, 2000} {
		list = append(list, entry{number: n, init: n / 5 * 5, begun: list.duration().Milliseconds(), duration: duration})
	}

	p, err := hlscheck.Parse(string(layout{Prefix: "a", Seconds: 2}.liveText(list, false)))
	if err != nil || p.Sequence != 2 || p.Discontinuities != 0 || !p.Segments[3].Discontinuity {
		t.Errorf("%v: %+v", err, p)
	}
}

func TestEgressStateStaysSmall(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var list entries
	var end int64
	for n := range 5000 { // an overloaded composer skips frames, so each keyframe is late
		next := int64(n+1)*1000 + random.Int64N(300)
		list = append(list, list.rounded(entry{number: n, begun: end, duration: next - end, stored: true}, time.Second))
		if end = next; max(list[n].end()-end, end-list[n].end()) > 400 {
			t.Fatalf("segment %d ends at %d, not at %d", n, end, list[n].end())
		}
	}

	text, _ := json.Marshal(list.pack())
	if len(text) > component.MaxState/8 || !slices.Equal(unpack(list.pack()), list) {
		t.Errorf("the state has %d bytes, or other entries", len(text))
	}
}

func TestOnlyAnEgressWithVideoNeedsFFmpeg(t *testing.T) {
	l := newEgressLab(t, false)
	for program, want := range map[string]error{"": component.ErrNoFFmpeg, "ffmpeg": nil} {
		l.kind.FFmpeg = program
		if _, err := l.kind.Check(l.options); !errors.Is(err, want) {
			t.Errorf("with %q: %v", program, err)
		}
	}
}

func TestEgressNamesStayInTheirFolder(t *testing.T) {
	for _, l := range []layout{
		{Playlist: "../a.m3u8", Prefix: "a"}, {Playlist: "/a.m3u8", Prefix: "a"}, {Playlist: "a/b.m3u8", Prefix: "../a"}, {Playlist: "a/../b.m3u8", Prefix: "a"},
		{Playlist: "a/b.m3u8", Prefix: "a", Live: "c.m3u8"}, {Playlist: "a.m3u8", Prefix: "a", Live: "a.m3u8"},
	} {
		o := component.Options{component.EgressOption: "tag", "audioOnly": true, "playlist": l.Playlist, "livePlaylist": l.Live, "segmentPrefix": l.Prefix}
		if _, err := (Kind{}).Check(o); !errors.Is(err, component.ErrFilePath) {
			t.Errorf("%+v: %v", l, err)
		}
	}
}

// The sample is the directory of an egress that has ended, but could not store its files. See docs/develop/formats.md.
func TestStoredEgressEnds(t *testing.T) {
	const sample = "../../../testdata/formats/upload-6"
	root, ends := t.TempDir(), make(chan component.Progress, 1)
	if err := os.CopyFS(filepath.Join(root, TemporaryFolder, "r", "c"), os.DirFS(sample)); err != nil {
		t.Fatal(err)
	}

	uploads := store.New(t.Context(), store.Options{Root: root, Key: []byte("the key of the samples"), Report: func(o store.Outcome) {
		ReportOutcome(func(p component.Progress) { ends <- p }, o)
	}})
	uploads.Resume(nil, TemporaryFolder)
	p := <-ends
	stored, _ := filepath.Glob(filepath.Join(root, store.ExportFolder, "out", "*"))
	if p.Stage != component.Ended || p.Err != nil || p.Egress != "tag" || p.Segments != 2 || p.Size != 10 || p.Duration != 2*time.Second || p.Began == 0 || len(stored) != 5 {
		t.Errorf("%+v, with %q", p, stored)
	}
}
