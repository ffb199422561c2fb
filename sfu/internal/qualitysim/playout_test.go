package qualitysim

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// defaultDelay is that of FJ_MAX_PLAYOUT_DELAY.
const defaultDelay = 320 * time.Millisecond

// TestPlayoutDelay bounds the means with the default limit. TestScenarios has those without.
func TestPlayoutDelay(t *testing.T) {
	all := scenarios(t)
	for _, c := range []struct {
		name                   string
		frozen, picture, asked float64 // the worst means that pass
	}{
		{"clean", 0, 99, 10},
		{"jitter", 0, 99, 10},
		{"loss5", 0.5, 95, 400},
		{"loss20", 2, 90, 400},
		{"up-loss5", 0.3, 95, 400},
		{"up-loss20", 1.8, 50, 400},
		{"up-far", 2, 88, 400},
	} {
		t.Run(c.name, func(t *testing.T) {
			var frozen, picture, asked sample
			s := all[c.name]
			s.playoutLimit = defaultDelay

			runs := 2
			if c.frozen > 1 { // one lost keyframe can freeze a run for 4 s
				runs = 12
			}
			for _, seed := range seed.List(t, runs, 40) {
				f := simulate(t, s, seed)
				frozen, picture, asked = append(frozen, f.frozen), append(picture, f.picture), append(asked, f.mostAsked)
			}
			t.Logf("frozen %.2f ± %.2f s, video %.1f %%, a delay of up to %.0f ms", frozen.mean(), frozen.standardError(), picture.mean(), asked.mean())
			if frozen.mean() > c.frozen || picture.mean() < c.picture || asked.mean() > c.asked {
				t.Errorf("want at most %v s frozen, %v %% of the video, and at most %v ms", c.frozen, c.picture, c.asked)
			}
		})
	}
}

func TestPlayoutDelayEndsAfterTheLoss(t *testing.T) {
	s := scenarios(t)["up-far-ends"]
	s.playoutLimit, s.Seconds = defaultDelay, int64(s.Steps[1].At)+14
	if f := simulate(t, s, 1); f.mostAsked < 300 || f.lastAsked != 10 {
		t.Errorf("the delay was up to %v ms, and is %v ms 14 s after the loss", f.mostAsked, f.lastAsked)
	}
}

func TestNoPlayoutDelayForRepairsBeyondTheLimit(t *testing.T) {
	s := scenarios(t)["up-far"]
	s.playoutLimit = 250 * time.Millisecond
	if f := simulate(t, s, 1); f.mostAsked != 10 {
		t.Errorf("a delay of %v ms for repairs that take over 300", f.mostAsked)
	}
}
