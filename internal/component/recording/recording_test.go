package recording

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

type lab struct {
	*seatlab.Room
	t        *testing.T
	kind     Kind
	outcomes chan store.Outcome
}

func newLab(t *testing.T) *lab {
	root, parts := t.TempDir(), &ledger.Ledger{}
	l := &lab{Room: seatlab.NewRoom(t), t: t, outcomes: make(chan store.Outcome, 10)}
	l.kind = Kind{Library: &Library{Root: root}, Ledger: parts, Uploads: store.New(context.Background(), store.Options{Root: root, Report: parts.Settle})}
	parts.Open(ledger.Options{Root: root, Uploads: l.kind.Uploads, Logger: slog.Default(), Report: func(o store.Outcome) { l.outcomes <- o }})
	return l
}

func (l *lab) record(format string) *seatlab.Component {
	return l.Start("recorder", l.kind, component.Options{"format": format})
}

func (l *lab) source(id string) *seatlab.Source {
	s := l.NewSource(id)
	s.AwaitTaps()
	return s
}

func (l *lab) files(pattern string) []string {
	names, _ := filepath.Glob(filepath.Join(l.kind.Library.Root, Folder, "r", "part_*", pattern))
	return names
}

// samples counts the video frames and audio packets that an origin's files have now.
func (l *lab) samples(origin string) (video, audio int) {
	for _, name := range l.files(origin + "_*.mp4") {
		text, _ := os.ReadFile(name)
		var parts fmp4.Parts
		if at := bytes.Index(text, []byte("moof")); at < 4 || parts.Unmarshal(text[at-4:]) != nil {
			continue // it is being written
		}
		for _, p := range parts {
			for _, track := range p.Tracks {
				if track.ID == 1 {
					video += len(track.Samples)
				} else {
					audio += len(track.Samples)
				}
			}
		}
	}
	return video, audio
}

// await waits, while the recording runs, until the files have so many samples.
func (l *lab) await(origin string, video, audio int) {
	l.t.Helper()
	wait.For(l.t, fmt.Sprintf("%d frames and %d packets of %s are on disk", video, audio, origin), func() bool {
		v, a := l.samples(origin)
		return v >= video && a >= audio
	})
}

func TestAudioBeforeVideoIsKept(t *testing.T) {
	t.Parallel()
	for _, late := range []time.Duration{2 * time.Second, 10 * time.Second} {
		t.Run(late.String(), func(t *testing.T) {
			t.Parallel()
			l := newLab(t)
			c, s := l.record("mp4"), l.source("a")
			packets := int(late / (20 * time.Millisecond))
			s.Audio(0, late)
			l.await("a", 0, packets)
			s.Frame(late, seatlab.Keyframe())
			l.await("a", 1, packets)
			s.Audio(late, late+time.Second)
			l.await("a", 1, packets+50)
			if err := c.Stop(); err != nil {
				t.Fatal(err)
			}
			report, err := os.ReadFile(l.files(reportName)[0])
			if got := l.files("*.mp4"); err != nil || len(got) != 1 || bytes.Count(report, []byte(".mp4")) != 1 {
				t.Errorf("%v %v %s", err, got, report)
			}
		})
	}
}

func TestDamagedVideoEndsOnlyItself(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	c, bad, good := l.record("mp4"), l.source("bad"), l.source("good")
	bad.Frame(0, seatlab.DamagedKeyframe())
	bad.Audio(0, time.Second)
	good.Frame(0, seatlab.Keyframe())
	l.await("bad", 0, 50)
	wait.For(t, "the problem is shown", func() bool {
		return strings.Contains(fmt.Sprint(c.Property("problem")), "video of bad is left out")
	})
	good.Frame(time.Second, seatlab.Keyframe())
	l.await("good", 2, 0)
	bad.Frame(time.Second, seatlab.Keyframe())
	l.await("bad", 1, 50)
	if err := c.Stop(); err != nil {
		t.Error(err)
	}
}

func TestRecordingWaitsForAPublisher(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.kind.rejoinWait = 3 * time.Second
	c := l.record("mp4")
	var left time.Time
	for _, id := range []string{"first", "second"} {
		s := l.source(id)
		if c.Property(component.Waiting) != nil {
			t.Error("it waits beside a publisher")
		}
		s.Audio(0, time.Second)
		l.await(id, 0, 50)
		left = time.Now()
		_ = s.Stop()
		wait.For(t, "it waits", func() bool { return c.Property(component.Waiting) == true })
	}
	select {
	case o := <-l.outcomes:
		if time.Since(left) < l.kind.rejoinWait || o.Err != nil || !strings.HasPrefix(o.Location, "raw_recordings/r/part_") || o.Component != "recorder" {
			t.Errorf("after %s: %+v", time.Since(left), o)
		}
	case <-time.After(wait.Timeout):
		t.Error("it does not end")
	}
}

// TestRawIsWrittenAtOnce: a running recording has whole terms and a report on disk.
func TestRawIsWrittenAtOnce(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.record("msr")
	l.source("a").Audio(0, 100*time.Millisecond)
	var text []byte
	wait.For(t, "five packets and the report are on disk", func() bool {
		if names := l.files("*.msr"); len(names) == 1 {
			text, _ = os.ReadFile(names[0])
		}
		return bytes.Count(text, termMagic) == 1+5 && wholeRawLength(bytes.NewReader(text), int64(len(text))) == int64(len(text)) && len(l.files(reportName)) == 1
	})
	dir := t.TempDir()
	name := filepath.Join(dir, "a.msr")
	if err := errors.Join(os.WriteFile(name, text[:len(text)-3], 0o644), Repair(dir)); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(name); !bytes.Equal(got, text[:bytes.LastIndex(text, termMagic)]) {
		t.Errorf("%d of %d bytes are left", len(got), len(text))
	}
}

// TestLibrary also applies Fishjam's clean-up, which deletes all of raw_recordings.
func TestLibrary(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	c, library := l.record("mp4"), l.kind.Library
	l.source("a").Audio(0, time.Second)
	l.await("a", 0, 50)
	list, err := library.List()
	if err != nil || len(list) != 1 || list[0].State != StateRecording || !errors.Is(library.Delete("r", list[0].Part), ErrRunning) {
		t.Fatalf("%+v %v", list, err)
	}
	part := list[0].Part
	for _, name := range [][3]string{{"r", part, "upload.json"}, {"..", "part_", reportName}, {"r", part + "/.", "a_1_1.mp4"}, {"r", part, "../" + part + "/a_1_1.mp4"}} {
		if _, err := library.Open(name[0], name[1], name[2]); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q: %v", name, err)
		}
	}
	old := filepath.Join(library.Root, Folder, "earlier", "part_2026-01-02 03:04:05.000000Z")
	err = errors.Join(c.Stop(), os.RemoveAll(filepath.Join(library.Root, Folder)), os.MkdirAll(old, 0o755), os.WriteFile(filepath.Join(old, "b_1_1.mp4"), []byte("b"), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	list, err = library.List()
	if err != nil || len(list) != 2 || list[0].State != StateFinished || len(list[0].Files) != 2 || list[1].Started.Day() != 2 {
		t.Fatalf("%+v %v", list, err)
	}
	for _, stored := range list {
		f, err := library.Open(stored.Room, stored.Part, stored.Files[0].Name)
		if err != nil || f.Close() != nil || library.Delete(stored.Room, stored.Part) != nil {
			t.Errorf("%+v: %v", stored, err)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(library.Root, "*", "*")); len(left) > 0 {
		t.Errorf("left: %v", left)
	}
}

func TestWithoutHardLinks(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	if err := os.WriteFile(filepath.Join(l.kind.Library.Root, KeptFolder), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	l.record("mp4")
	l.source("a").Audio(0, time.Second)
	l.await("a", 0, 50)
}

func TestRecordingWithoutMedia(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	c := l.record("mp4")
	l.source("silent")
	if err := c.Stop(); err != nil {
		t.Fatal(err)
	}
	left, _ := filepath.Glob(filepath.Join(l.kind.Library.Root, "*", "*"))
	if o := <-l.outcomes; !errors.Is(o.Err, store.ErrNoMedia) || len(left) > 0 {
		t.Errorf("%+v; left: %v", o, left)
	}
}

func TestTracksThatLeftAreForgotten(t *testing.T) {
	l := newLab(t)
	l.record("mp4")
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	const sources = 60
	before := heap()
	for i := range sources {
		s := l.source(fmt.Sprint("s", i))
		s.Frame(0, seatlab.Keyframe())
		_ = s.Stop()
	}
	wait.For(t, "less than 40 kB stay for each source", func() bool {
		return len(l.files("*.mp4")) == sources && heap()-before < sources*40_000
	})
}

func FuzzWholeRawLength(f *testing.F) {
	f.Add([]byte("MSR\x01TERM\x00\x00\x00\x02abTERM\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, text []byte) {
		whole := wholeRawLength(bytes.NewReader(text), int64(len(text)))
		if again := wholeRawLength(bytes.NewReader(text[:whole]), whole); again != whole {
			t.Errorf("%d, then %d", whole, again)
		}
	})
}
