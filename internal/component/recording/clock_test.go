package recording

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// trackLab records the audio of a source as an egress does. Its runs have different ids, because they share a room.
type trackLab struct {
	*lab
	source  *seatlab.Source
	options component.Options
	runs    int
}

func newTrackLab(t *testing.T) *trackLab {
	selection := component.Selection{Rules: []component.TrackRule{{Kind: "audio"}}, Copies: true}
	l := &trackLab{lab: newLab(t), options: component.Options{
		"format": "mp4", "meetingFile": true, "audioOnly": true, "stopWhenEmpty": false, "filePath": "talk",
		component.EgressOption: "e", component.SelectionOption: selection.Text(),
	}}
	l.source = l.NewSource("pupil")
	return l
}

// run starts a run on a node whose clock is off by step.
func (l *trackLab) run(seat component.SeatOptions, step func() time.Duration) *seatlab.Component {
	l.runs++
	kind := l.kind
	kind.clockStep, seat.ID, seat.Selection = step, fmt.Sprint("run", l.runs), OptionsOf(l.options).Selected()
	return l.StartWith(seat, kind, l.options)
}

func by(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

// suspend ends a run for its successor.
func suspend(c *seatlab.Component) (component.Saved, error) {
	c.Seat.Suspend()
	err := c.Stop()
	return c.Seat.Saved(), err
}

// speak sends packets until so many parts have media, and returns the real time of the last one's end.
func (l *trackLab) speak(parts int) (end time.Time) {
	wait.For(l.t, fmt.Sprint(parts, " parts have media"), func() bool {
		time.Sleep(20 * time.Millisecond)
		l.source.Speak(l.source.Elapsed(), []byte{0xf8, 0xff, 0xfe})
		end = time.Now().Add(20 * time.Millisecond)
		return len(l.files(ComposedName)) == parts
	})
	return end
}

// deliver joins all parts, and returns the result of the egress.
func (l *trackLab) deliver() (p component.Progress) {
	outcomes := make(chan store.Outcome, 10)
	j := Joiner{
		Library: l.kind.Library, Logger: slog.Default(), Progress: func(last component.Progress) { p = last },
		Uploads:  store.New(l.t.Context(), store.Options{Root: l.kind.Library.Root, Report: func(o store.Outcome) { outcomes <- o }}),
		Responds: func(string) bool { return true }, Space: func() (_, _ uint64) { return math.MaxUint64, math.MaxUint64 },
		Open: func(_ context.Context, room, part, name string) (io.ReadSeekCloser, error) {
			return l.kind.Library.Open(room, part, name)
		},
	}
	text, _ := json.Marshal(order{Options: OptionsOf(l.options), Path: "talk.ogg"})
	job := ledger.Job{Room: "r", Order: string(text)}
	for _, name := range l.files(ComposedName) {
		job.Part = filepath.Base(filepath.Dir(name))
		job.Parts = append(job.Parts, ledger.Part{Name: job.Part})
	}

	r, err := j.Join(l.t.Context(), job)
	if err != nil || r.Faults != "" {
		l.t.Fatalf("%+v: %v", r, err)
	}
	job.Further = r.Further
	j.Deliver(job)
	for i, f := range r.Further {
		o := wait.Receive(l.t, "a further file", outcomes)
		if r.Further[i].Location = o.Location; o.File != f.Name {
			l.t.Errorf("%+v is not the outcome of %s", o, f.Name)
		}
	}

	o := wait.Receive(l.t, "the meeting file", outcomes)
	o.Problem = r.Notes
	j.Notified(job.Order, r, o)
	return p
}

// expectEnd checks that a file's start plus the length of what ffmpeg decodes is a time.
func expectEnd(t *testing.T, f component.File, want time.Time) {
	t.Helper()
	length := time.Duration(len(avsync.Decode(t, f.Location).Audio)) * time.Second / avsync.AudioRate
	if off := time.Unix(0, f.Began).Add(length).Sub(want); off.Abs() > 200*time.Millisecond {
		t.Errorf("%+v decodes to %s, and is off by %s", f, length, off)
	}
}

func TestMuteAroundARestartKeepsItsTime(t *testing.T) {
	t.Parallel()
	l := newTrackLab(t)
	first := l.run(component.SeatOptions{}, nil)
	l.speak(1)
	saved, _ := suspend(first)
	saved, _ = suspend(l.run(component.SeatOptions{Previous: saved}, by(time.Minute))) // it has no media

	last := l.run(component.SeatOptions{Previous: saved}, by(154*time.Second))
	end := l.speak(2)
	_ = last.Stop()
	p := l.deliver()
	if len(p.Files) != 1 || p.Files[0].Name != "talk.ogg" || !strings.HasPrefix(p.Problem, "an interruption has left a gap for 2m3") {
		t.Fatalf("%+v", p)
	}
	expectEnd(t, p.Files[0], end.Add(154*time.Second))
}

func TestMoveNeedsNoAgreementOfClocks(t *testing.T) {
	t.Parallel()
	l := newTrackLab(t)
	first := l.run(component.SeatOptions{}, nil)
	l.speak(1)

	last := l.run(component.SeatOptions{Previous: first.Seat.Saved(), Predecessor: func() (component.Saved, error) { return suspend(first) }}, by(5*time.Hour))
	end := l.speak(2)
	_ = last.Stop()
	p := l.deliver()
	if len(p.Files) != 1 || p.Problem != "" {
		t.Fatalf("%+v", p)
	}
	expectEnd(t, p.Files[0], end)
}

// The previous node was paused after the end of its part, and before its response.
func TestLateHandOverKeepsTheTime(t *testing.T) {
	t.Parallel()
	l := newTrackLab(t)
	first := l.run(component.SeatOptions{}, nil)
	l.speak(1)
	saved, _ := suspend(first)
	time.Sleep(time.Second)

	last := l.run(component.SeatOptions{Previous: saved, Predecessor: func() (component.Saved, error) { return saved, nil }}, nil)
	end := l.speak(2)
	_ = last.Stop()
	p := l.deliver()
	if len(p.Files) != 1 || !strings.HasPrefix(p.Problem, "an interruption has left a gap") {
		t.Fatalf("%+v", p)
	}
	expectEnd(t, p.Files[0], end)
}

func TestJumpOfTheClockBeginsAFurtherFile(t *testing.T) {
	t.Parallel()
	for _, whileRunning := range []bool{true, false} {
		t.Run(fmt.Sprint(whileRunning), func(t *testing.T) {
			t.Parallel()
			l := newTrackLab(t)
			var step atomic.Int64
			read := func() time.Duration { return time.Duration(step.Load()) }
			run := l.run(component.SeatOptions{}, read)
			l.speak(1)

			if whileRunning {
				step.Store(int64(time.Minute))
			} else { // the earlier part seems to have lasted a minute longer
				saved, _ := suspend(run)
				var s state
				_ = json.Unmarshal(saved.State, &s)
				s.Ending.Wallclock += int64(time.Minute)
				saved.State, _ = json.Marshal(s)
				run = l.run(component.SeatOptions{Previous: saved}, read)
			}
			end := l.speak(2)
			_ = run.Stop()

			files := l.deliver().Files
			if len(files) != 2 || !strings.Contains(files[1].Note, "clock jumped") || !strings.HasPrefix(files[1].Name, "talk_from_") ||
				files[1].Location != filepath.Join(l.kind.Library.Root, ExportFolder, files[1].Name) {
				t.Fatalf("%+v", files)
			}
			expectEnd(t, files[1], end.Add(read()))
		})
	}
}

// A run that was starting on another node has only what the last part has too.
func TestRunAfterTheEndStaysEmpty(t *testing.T) {
	t.Parallel()
	l := newTrackLab(t)
	run := l.run(component.SeatOptions{Predecessor: func() (component.Saved, error) { return component.Saved{}, component.ErrEnded }}, nil)
	wait.For(t, "the run ends", func() bool {
		l.source.Speak(l.source.Elapsed(), []byte{0xf8, 0xff, 0xfe})
		select {
		case <-run.Done:
			return true
		case <-time.After(20 * time.Millisecond):
			return false
		}
	})
	if names := l.files("*"); len(names) > 0 {
		t.Errorf("it has written %q", names)
	}
}

func TestLatePartOnlyAddsAFile(t *testing.T) {
	var got component.Progress
	j := Joiner{Library: &Library{Root: t.TempDir()}, Uploads: store.New(t.Context(), store.Options{}), Progress: func(p component.Progress) { got = p }}
	j.Notified(`{"options":{"egress":"e","credentials":{"bucket":"b","region":"r","accessKeyId":"id"}}}`, ledger.Result{Size: 1, Began: 1e18, Late: true},
		store.Outcome{Uploaded: true, Location: "s3://b/talk_1.mp4", Key: "talk_1.mp4"})
	if got.Stage != 0 || len(got.Files) != 1 || !strings.HasSuffix(got.Files[0].Note, "begins at 2001-09-09T01:46:40.000Z: talk_1.mp4") {
		t.Errorf("%+v", got)
	}
}

// See docs/develop/formats.md.
func TestStoredEnding(t *testing.T) {
	var s state
	text, err := os.ReadFile("../../../testdata/formats/meeting-2/saved-state.txt")
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if e := s.Ending; err != nil || e.Time != 1798804803e9 || e.Since != 1798804799e9 || !e.Jumped {
		t.Errorf("%+v: %v", e, err)
	}
}

// The previous run may have received nothing, and the recording ends before the takeover.
func TestRunKeepsItsOverlapWithAnIsolatedOne(t *testing.T) {
	t.Parallel()
	l := newTrackLab(t)
	answer := func() (component.Saved, error) { return component.Saved{Final: true}, nil }
	run := l.run(component.SeatOptions{Previous: component.Saved{Isolated: true}, Predecessor: answer}, nil)

	for began := time.Now(); time.Since(began) < minOverlap*3/4; time.Sleep(20 * time.Millisecond) {
		l.source.Speak(l.source.Elapsed(), []byte{0xf8, 0xff, 0xfe})
	}

	if _ = run.Stop(); len(l.files(ComposedName)) != 1 {
		t.Errorf("the files are %q", l.files("*"))
	}
}
