package recording

import (
	"testing"
	"time"
)

func TestMixContinuesWhereThePreviousPartHasEnded(t *testing.T) {
	const ms, end, last = time.Millisecond, int64(time.Minute), uint32(100 * 960)
	// heard is the placement of a packet 200 ms after the last one of the track's file.
	heard := func(lead time.Duration) placement { return placement{last + 9600, end + int64(200*ms-lead)} }
	for name, c := range map[string]struct {
		tracks []placement
		want   time.Duration
	}{
		"no mix":                     {nil, 0},
		"the mix is ahead":           {[]placement{heard(100 * ms)}, 100 * ms},
		"no speech is cut":           {[]placement{heard(500 * ms), heard(40 * ms)}, 40 * ms},
		"the mix is behind":          {[]placement{heard(-300 * ms)}, 0},
		"the timestamps have jumped": {[]placement{{last + 1<<30, end}}, 0},
	} {
		old := &boundary{seat: newLab(t).record("mp4").Seat, mixed: map[trackKey]placement{}}
		old.end.Store(end)
		for i, p := range c.tracks {
			g := &gate{id: trackKey{name: uint32(i)}, timestamp: last}
			g.at.Store(end)
			old.gates, old.mixed[g.id] = append(old.gates, g), p
		}
		e, next := old.ending(), &boundary{}
		e.Marks, e.at = map[uint32][]mark{0: {{Timestamp: last}}}, end
		next.setPrevious(e)
		g := &gate{boundary: next, clockRate: 48000, holding: true}
		for i := range int64(102) {
			_, _ = g.pass(unit{timestamp: uint32(i * 960), at: end + (i-100)*int64(20*ms), write: func(int64) error { return nil }})
		}
		if got := time.Duration(next.begin.Load() - end); got != c.want {
			t.Errorf("%s: the next mix begins %v after the mark, want %v", name, got, c.want)
		}
	}
}
