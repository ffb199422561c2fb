package segments

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
)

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
	l.expect("all.m3u8", "0 1")

	l.collectOnce()
	l.publishAll()
	l.expect("all.m3u8", "0 1 2 3 4 5")
	l.expect("live.m3u8", "1 2 3 4 5")
	if p := l.end(); p.Err != nil || p.Problem != "" || p.Segments != 6 || p.Size != 42 || p.Duration != 6*time.Second || !strings.HasSuffix(p.LiveLocation, "/media/out/live.m3u8") {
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
		l.expect("live.m3u8", "0 - 4")
		if returns {
			l.collectOnce()
		}
		l.send(1)
		l.expect("all.m3u8", "0 - 4 5")

		p := l.end()
		l.expect("live.m3u8", "0 - 4 5 .")
		if returns {
			l.expect("all.m3u8", "0 1 2 3 4 5 .")
			if strings.Contains(p.Problem, "gap") {
				t.Errorf("%+v", p)
			}
			continue
		}
		if !strings.HasPrefix(p.Problem, "2 segments are missing") || !strings.Contains(p.Problem, "a gap of 3.0 s") {
			t.Errorf("%+v", p)
		}

		l.abandon()
		l.expect("all.m3u8", "0 - - - 4 5 .")
		l.expect("all_until_00003.m3u8", "0 1 2 3 .")
		l.expectFiles("0 - - - 4 5 .", "0 1 2 3 .")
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
		l.bucket.refuse(nil)
		if p := l.end(); p.Err != nil || p.Segments != cut {
			t.Errorf("seed %d: of %d segments: %+v", number, cut, p)
		}

		want := ""
		for second := range cut {
			want += fmt.Sprint(second, " ")
		}
		l.expect("all.m3u8", want+".")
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

	p, err := hlscheck.Parse(string(naming{Prefix: "a", Seconds: 2}.liveText(list, 0, false)))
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
	if err := os.CopyFS(filepath.Join(root, spool.Folder, "r", "c"), os.DirFS(sample)); err != nil {
		t.Fatal(err)
	}

	uploads := store.New(t.Context(), store.Options{Root: root, Key: []byte("the key of the samples"), Report: func(o store.Outcome) {
		ReportOutcome(func(p component.Progress) { ends <- p }, o)
	}})
	uploads.Resume(nil, spool.Folder)
	p := <-ends
	stored, _ := filepath.Glob(filepath.Join(root, store.ExportFolder, "out", "*"))
	if p.Stage != component.Ended || p.Err != nil || p.Egress != "tag" || p.Segments != 2 || p.Size != 10 || p.Duration != 2*time.Second || p.Began == 0 || len(stored) != 5 {
		t.Errorf("%+v, with %q", p, stored)
	}
}
