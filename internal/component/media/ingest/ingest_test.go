package ingest

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

func TestTimeline(t *testing.T) {
	for name, c := range map[string]struct {
		reordered bool
		in, want  []uint32
	}{
		"stray":     {false, []uint32{0, 40, 9e6, 120, 160}, []uint32{0, 40, 80, 120, 160}},
		"restart":   {false, []uint32{5000, 5040, 0, 41}, []uint32{5000, 5040, 5080, 5121}},
		"constant":  {false, []uint32{7, 7, 7}, []uint32{7, 47, 87}},
		"wraps":     {false, []uint32{1<<32 - 20, 21}, []uint32{1<<32 - 20, 21}},
		"reordered": {true, []uint32{0, 120, 40, 80}, []uint32{0, 120, 40, 80}},
	} {
		line, start := Timeline{Rate: 1000}, time.Now()
		for i, in := range c.in {
			if got, _ := line.Next(in, start.Add(time.Duration(i)*40*time.Millisecond), c.reordered); got != c.want[i] {
				t.Errorf("%s: %d becomes %d, want %d", name, in, got, c.want[i])
			}
		}
	}
}

// TestWatchdogDeadline checks the promise of ten seconds on a simulated clock.
func TestWatchdogDeadline(t *testing.T) {
	c := seatlab.NewRoom(t).NewSource("camera")
	w := newWatchdog("camera", component.NewProblems(c.Seat), func(err error) error { return err })
	w.check(w.output.Add(5 * time.Second))
	if problem := c.Property("problem"); problem != nil {
		t.Errorf("after 5 s: %v", problem)
	}
	w.check(w.output.Add(10*time.Second - checkPeriod))
	if c.Property("problem") == nil {
		t.Error("no problem after 10 s")
	}
}

// FuzzH264 reads NAL units between start codes.
func FuzzH264(f *testing.F) {
	f.Add(bytes.Join(seatlab.Keyframe(), []byte(startCode)))
	f.Add([]byte("\x06\x06\x01\xc4\x80" + startCode + "\x41\x9e"))
	f.Fuzz(func(t *testing.T, data []byte) {
		frame := NALFrame(slices.DeleteFunc(bytes.Split(data, []byte(startCode)), func(nal []byte) bool { return len(nal) == 0 }), 0, false)
		if new(h264Traits).observe(frame, time.Now()); frame.key && frame.Empty {
			t.Error("a keyframe has no image data")
		}
	})
}
