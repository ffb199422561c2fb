package recording

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

// speak sends audio in real time, and returns the number of packets.
func speak(s *seatlab.Source, length time.Duration) int {
	for from, end := s.Elapsed(), s.Elapsed()+length; from < end; from += timeline.Step {
		s.Audio(from, from+timeline.Step)
		time.Sleep(timeline.Step)
	}
	return int(length / timeline.Step)
}

// A part needs eight syncs before its first file, and a track keeps only 64 packets for a late tap.
func TestSlowDiskCostsNoMediaUnlessTheResultSaysSo(t *testing.T) {
	for name, c := range map[string]struct {
		sync, length time.Duration
		whole        bool
	}{
		"the disk catches up":             {time.Second, 20 * time.Second, true},
		"it ends before it has its files": {time.Second, 4 * time.Second, true},
		"the queue overflows":             {15 * time.Second, 130 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.Simulate(t, nil, func(t *testing.T) {
				l := newLab(t)
				simnet.SlowSyncs(t, l.kind.Library.Root, func() time.Duration { return c.sync })
				recorder := l.record("mp4")
				sent := speak(l.NewSource("a"), c.length)
				if err := recorder.Stop(); err != nil {
					t.Fatal(err)
				}

				_, recorded := l.samples("a")
				problem := (<-l.outcomes).Problem
				if c.whole && (recorded != sent || problem != "") || !c.whole && !strings.Contains(problem, "media is missing") {
					t.Errorf("%d of %d packets, with the problem %q", recorded, sent, problem)
				}
			})
		})
	}
}

func TestLateBeginningIsAProblem(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		track, request time.Duration // before the recording begins
		want           string
	}{
		{track: time.Minute, request: 900 * ms},
		{track: 900 * ms, request: time.Minute},
		{track: time.Minute, request: 2500 * ms, want: "the output began 2.5 s late, so it lacks its beginning"},
		{track: 1500 * ms, request: time.Minute, want: "the output began 1.5 s late, so it lacks its beginning"},
	} {
		t.Run(fmt.Sprint(c.track, c.request), func(t *testing.T) {
			testkit.Simulate(t, nil, func(t *testing.T) {
				l := newLab(t)
				source := l.NewSource("a")
				time.Sleep(c.track)
				seat := component.SeatOptions{ID: "recorder", Requested: time.Now().Add(-c.request)}
				recorder := l.StartWith(seat, l.kind, component.Options{"format": "mp4"})
				speak(source, time.Second)
				if err := recorder.Stop(); err != nil {
					t.Fatal(err)
				}

				if got := (<-l.outcomes).Problem; got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestFileMakesUpForAShortDelayOfItsStart(t *testing.T) {
	for name, seat := range map[string]component.SeatOptions{
		"recording": {ID: "recorder"},
		"egress":    {ID: "recorder", Manual: true, Selection: &component.Selection{Rules: []component.TrackRule{{Kind: "audio"}}}},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.Simulate(t, nil, func(t *testing.T) {
				l := newLab(t)
				source := l.NewSource("a")
				speak(source, 200*time.Millisecond)
				seat.Requested = time.Now()
				sent := speak(source, 800*time.Millisecond)
				recorder := l.StartWith(seat, l.kind, component.Options{"format": "mp4"})
				sent += speak(source, time.Second)
				if err := recorder.Stop(); err != nil {
					t.Fatal(err)
				}

				if _, recorded := l.samples("a"); recorded < sent || recorded > sent+1 { // silence fills the wait for the component
					t.Errorf("%d packets are recorded of the %d since the request", recorded, sent)
				}
			})
		})
	}
}

// tapsAgain opens its tracks at once, and again later, as a composer does for a tile that returns.
type tapsAgain struct{ component.Kind }

func (tapsAgain) Run(_ context.Context, s *component.Seat, _ component.Options) error {
	for range 2 {
		tracks, _ := s.Tracks()
		s.Tap(tracks[0], timeline.Recorded).Close()
		time.Sleep(5 * time.Second)
	}
	return nil
}

func TestOnlyTheFirstTapCanBeLate(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		l := newLab(t)
		speak(l.NewSource("a"), time.Second)
		c := l.StartWith(component.SeatOptions{ID: "recorder", Requested: time.Now()}, tapsAgain{}, nil)
		<-c.Done

		if problem := c.Seat.Problem().Past; problem != "" {
			t.Error(problem)
		}
	})
}

// beginsLater gives the lab time to see the component in its room.
type beginsLater struct{ component.Kind }

func (k beginsLater) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	time.Sleep(time.Second)
	return k.Kind.Run(ctx, s, o)
}

func TestRecordingWhoseFolderCannotBeMadeFails(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		l := newLab(t)
		if err := os.WriteFile(filepath.Join(l.kind.Library.Root, Folder), nil, 0o600); err != nil {
			t.Fatal(err)
		}

		recorder := l.Start("recorder", beginsLater{l.kind}, component.Options{"format": "mp4"})
		<-recorder.Done
		if err := recorder.Stop(); !errors.Is(err, syscall.ENOTDIR) {
			t.Error(err)
		}
	})
}
