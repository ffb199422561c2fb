package qualitysim

import (
	"math"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// Sizes in bytes and times in ms of Chromium's VP8 for a shared tab.
const (
	scrollRate      = 2.5e6 // bit/s
	scrollFrameTime = 150
	pageSize        = 100_000 // of a keyframe with 12 px text at 720p
	denseSlideSize  = 260_000 // at 1080p
	slideTime       = 6000
	idleFrameTime   = 1000
	idleFrameSize   = 100
)

// screen encodes one layer without temporal layers. It shows a simple page until it is changing.
type screen struct {
	content  string // "scroll" or "slides"
	changing bool
	encoder  encoder
	last     millis // when the last frame was captured
	slideAt  millis
	size     float64 // of a keyframe of the current content
}

// capture returns the payloads of a frame, or none.
func (s *screen) capture(noise float64, key bool, now millis) [][]byte {
	size, period := float64(idleFrameSize), millis(idleFrameTime)
	switch {
	case !s.changing:
		s.size = pageSize / 4
	case s.content == "scroll":
		size, period, s.size = scrollRate/8000*scrollFrameTime*noise, scrollFrameTime, pageSize
	case now-s.slideAt >= slideTime:
		size, period, s.size, s.slideAt = denseSlideSize, 0, denseSlideSize, now
	}
	if now-s.last < period && !key {
		return nil
	}
	e, l := &s.encoder, label{Layer: 0, Captured: uint32(now), Needs: [3]uint16{s.encoder.number}}
	if key {
		size, l.Needs = s.size, [3]uint16{}
	}
	s.last, e.number, e.tl0 = now, e.number+1, e.tl0+1
	return e.packetize(l, size, 0, false, key)
}

// currency returns the longest time without a new frame, and the median age of the frame that is shown, in seconds.
func (p *player) currency(from, to millis) (longest, age float64) {
	var ages []float64
	for at, next := from, 0; at < to; at += 10 {
		for next < len(p.shown) && p.shown[next].at <= at {
			next++
		}
		if next == 0 {
			return math.Inf(1), math.Inf(1)
		}
		s := p.shown[next-1]
		longest, ages = max(longest, float64(at-s.at)/1000), append(ages, float64(at-s.captured)/1000)
	}
	slices.Sort(ages)
	return longest, ages[len(ages)/2]
}

func TestScreens(t *testing.T) {
	all := scenarios(t)
	for _, c := range []struct {
		name                    string
		longest, age, keyFrames float64 // the worst means that pass
	}{
		{"scroll", 3, 2.5, 9},
		{"slides", 4.2, 1.5, 0.2}, // a slide must not be abandoned for a keyframe that is as large
	} {
		t.Run(c.name, func(t *testing.T) {
			var longest, age, keyFrames sample
			for _, seed := range seed.List(t, 3, 40) {
				f := simulate(t, all[c.name], seed)
				longest, age, keyFrames = append(longest, f.longest), append(age, f.age), append(keyFrames, f.keyFrames)
			}
			t.Logf("longest freeze %.2f ± %.2f s, median age %.2f s, %.1f keyframes", longest.mean(), longest.standardError(), age.mean(), keyFrames.mean())
			if longest.mean() > c.longest || age.mean() > c.age || keyFrames.mean() > c.keyFrames {
				t.Errorf("want at most %v s, %v s and %v keyframes", c.longest, c.age, c.keyFrames)
			}
		})
	}
}

// A lost retransmission must be repeated after it has waited in the pacer, or each slide needs a keyframe.
func TestSlidesUnderLoss(t *testing.T) {
	s := scenarios(t)["slides"]
	s.Steps[0].Down = []byte(`{"kbps": 1000, "loss": 5}`)
	var longest, keyFrames sample
	for _, seed := range seed.List(t, 3, 40) {
		f := simulate(t, s, seed)
		longest, keyFrames = append(longest, f.longest), append(keyFrames, f.keyFrames)
	}
	t.Logf("longest freeze %.2f ± %.2f s, %.1f keyframes", longest.mean(), longest.standardError(), keyFrames.mean())
	if longest.mean() > 5 || keyFrames.mean() > 1 {
		t.Error("want at most 5 s and 1 keyframe")
	}
}
