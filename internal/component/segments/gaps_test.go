package segments

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component"
)

func TestGapBetweenRunsIsFilled(t *testing.T) {
	for _, c := range []struct {
		gap           time.Duration
		content, note string
		duration      time.Duration
	}{
		{60 * time.Millisecond, "0 1 .", "", 2060 * time.Millisecond},
		{2050 * time.Millisecond, "0 - - 3 .", "a gap of 2.0 s", 4050 * time.Millisecond},
		{2500 * time.Millisecond, "0 - - - 3 .", "a gap of 2.5 s", 4500 * time.Millisecond},
		{time.Hour + time.Second, "0 3602 .", "at 1.0 s, the playlist continues with", 2 * time.Second},
		{-time.Minute, "0 -59 .", "", 2 * time.Second},
	} {
		l := newEgressLab(t, true)
		l.send(1)
		l.at += c.gap
		l.move(nil)
		l.send(1)
		l.expect("all.m3u8", strings.TrimSuffix(c.content, " ."))

		p := l.end()
		l.expect("all.m3u8", c.content)
		if p.Duration != c.duration || !strings.Contains(p.Problem, c.note) || (c.note == "" && p.Problem != "") {
			t.Errorf("after %v: %+v", c.gap, p)
		}
	}
}

func TestLivePlaylistCountsOnAfterACrash(t *testing.T) {
	l := newEgressLab(t, true)
	l.send(7)
	saved := l.seat.Saved()
	l.at += time.Second
	l.move(&saved)
	l.send(1)

	l.expect("live.m3u8", "4 5 6 - 8")
	if p := l.bucket.playlists["live.m3u8"]; p.Sequence != 4 {
		t.Errorf("it begins with %d", p.Sequence)
	}
}

func TestFillerReplacesASegmentThatTheDiskHasLost(t *testing.T) {
	l := newEgressLab(t, true)
	l.send(1)
	if err := os.Mkdir(filepath.Join(l.upload.Folder(), spool.SegmentName(1)), 0o755); err != nil {
		t.Fatal(err)
	}
	l.send(3)
	l.end()
	l.expect("all.m3u8", "0 - 2 3 .")
}

func TestLongPlaylistIsStoredLessOftenBesideALiveOne(t *testing.T) {
	for live, want := range map[string]int{"out/live.m3u8": 120, "": 122} {
		l := unstartedLab(t, true)
		l.options["segmentDuration"], l.options["livePlaylist"] = 60, live
		l.begin(component.Saved{}, false)
		l.cut(119)
		l.publishAll()
		l.send(3)

		length := func() int { return len(l.bucket.playlists["all.m3u8"].Segments) }
		if length() != want {
			t.Errorf("with %q, it has %d segments", live, length())
		}
		l.fullAt = l.fullAt.Add(-fullPeriod)
		l.send(1)
		if length() != 123 {
			t.Errorf("with %q, it has %d segments a minute later", live, length())
		}
	}
}

func TestCrashInTheFirstSegmentLeavesAGap(t *testing.T) {
	l := newEgressLab(t, true)
	saved := l.seat.Saved()
	l.at += 2 * time.Second
	l.move(&saved)
	l.send(1)

	p := l.end()
	l.expect("all.m3u8", "- - 2 .")
	if p.Began != l.origin.UnixNano() || !strings.Contains(p.Problem, errInterrupted.Error()) || !strings.Contains(p.Problem, "a gap of 2.0 s") {
		t.Errorf("%+v", p)
	}
}

func TestOnlyASegmentThatFitsIsInserted(t *testing.T) {
	for begun, fits := range map[int64]bool{800: false, 950: true, 1050: true, 1200: false} {
		list, rest := entries{{duration: 1000}, {begun: 2000, duration: 1000}}.withFitting(entries{{begun: begun, duration: 1000}})
		if len(list)+len(rest) != 3 || (len(rest) == 0) != fits {
			t.Errorf("from %d: %+v, and %+v", begun, list, rest)
		}
	}
}

// Under overload, the list may have a run's own segment end up to 400 ms late.
func TestOnlyAnotherRunsOverlapSetsASegmentAside(t *testing.T) {
	for init, aside := range map[int]int{0: 0, 7: 1} {
		c := catalog{Seconds: 1, list: entries{{begun: 1000, duration: 1000}}}
		c.add(entry{number: 7, init: init, begun: 1700, duration: 1000})
		if len(c.aside) != aside || len(c.list) != 2-aside {
			t.Errorf("with the init segment %d: %+v, and %+v", init, c.list, c.aside)
		}
	}
}

func TestTimestampsOfTwoRunsDoNotOverlap(t *testing.T) {
	previous := entry{number: 2000, init: 2000, begun: 1000, duration: 1000}
	for e, want := range map[entry]bool{
		{number: 7, begun: 1970}: true, {number: 7, begun: 2010}: true, {number: 7, begun: 2030}: false,
		{number: 7, init: 7, begun: 1970, skew: skew{start: 30}}: false, {number: 7, init: 7, begun: 1970}: true,
		{number: 7, init: 7, begun: 1800, skew: skew{start: 200}}:      true,
		{number: 2001, init: 2001, begun: 2000, skew: skew{start: -1}}: false, // the encoder has restarted
	} {
		if e.overlaps(previous) != want {
			t.Errorf("%+v", e)
		}
	}
}

func TestFillerOfAnUnknownRunDoesNotShiftThePlaylist(t *testing.T) {
	c := catalog{
		list:  entries{{number: 1000, begun: 20_000, duration: 2000, stored: true}},
		aside: entries{{begun: 6000, duration: 2000, stored: true}, {number: 1, begun: 8000, duration: 2000, stored: true, filler: true}},
	}
	c.state.Zero, c.state.Timed = 20_000, 20_000

	line, further := c.arrange()
	if len(line) != 1 || line[0].number != 1000 || len(further) != 1 || further[0][0].begun != 6000 {
		t.Errorf("%+v, and %+v", line, further)
	}
}
