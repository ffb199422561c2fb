package loadtest

import (
	"math"
	"testing"
	"time"
)

func TestLossCountsWhatNeverArrives(t *testing.T) {
	// In 10 s, each of 200 viewers should get 500 frames of audio, and 300 of video with four packets each.
	after := func(seconds float64, gaps int64) account {
		audio, video := int64(50*seconds), int64(30*seconds)
		got := counts{packets: audio + 4*video - gaps, frames: audio + video, videoFrames: video, lost: gaps}
		return account{counts: got, dueAudio: 500, dueVideo: 300, dueVideoPackets: 1200, cutOff: seconds < 7}
	}

	for name, c := range map[string]struct {
		first, others account
		lost          float64 // percent
		cutOff        int
	}{
		"frames in flight":         {after(9.92, 0), after(9.92, 0), 0, 0},
		"gaps":                     {after(10, 17), after(10, 17), 1, 0},
		"one is cut off half way":  {after(5, 0), after(10, 0), 0.25, 1},
		"all are cut off half way": {after(5, 0), after(5, 0), 50, 200},
		"nothing arrives":          {after(0, 0), after(0, 0), 100, 200},
		"all join again after 1 s": {after(9, 0), after(9, 0), 10, 0},
	} {
		before := snapshot{at: time.Now()}
		end := snapshot{at: before.at.Add(10 * time.Second), accounts: map[*viewer]account{}}
		for i := range 200 {
			a := c.others
			if i == 0 {
				a = c.first
			}
			end.add(a.counts)
			end.accounts[&viewer{}] = a
		}

		s := (&test{}).between(before, end, false)
		if math.Abs(100*s.Lost-c.lost) > 0.001 || s.CutOff != c.cutOff {
			t.Errorf("%s: %.3f %% are lost, and %d cut off", name, 100*s.Lost, s.CutOff)
		}
	}
}
