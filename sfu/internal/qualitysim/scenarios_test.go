package qualitysim

import (
	"math"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// TestScenarios bounds the means of each scenario. Calls beside TCP differ widely, so they need more seeds.
// To compare two builds, run it with -v and FJORD_SEED=1-60.
func TestScenarios(t *testing.T) {
	all := scenarios(t)
	for _, c := range []struct {
		name                       string
		seeds                      int
		frozen, picture, lostAudio float64 // the worst means that pass
		limited                    bool    // whether the publisher gets a limit
	}{
		{"clean", 1, 0, 99, 0, false},
		{"jitter", 1, 0, 99, 0, false},
		{"loss5", 1, 0.5, 95, 1, false},
		{"loss20", 3, 2, 75, 1.5, false},
		{"bursts", 1, 1, 93, 5, false},
		{"blackout", 1, 2.8, 88, 16, false},
		{"step", 2, 1, 75, 1, false},
		{"narrow", 2, 1.5, 17, 3, false},
		{"shallow", 1, 0.5, 93, 0.5, false},
		{"tcp", 8, 2.8, 46, 1.7, false},
		{"up-loss5", 1, 1, 88, 1, false},
		{"up-loss20", 2, 4.5, 44, 6, false},
		{"up-far", 1, 8, 62, 1, false},
		{"up-step", 4, 1.5, 49, 1, true},
		{"up-vary", 4, 1.2, 44, 0.5, true},
		{"up-tcp", 8, 2.5, 44, 1, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var frozen, picture, lostAudio, upKbps, limited sample
			for _, seed := range seed.List(t, c.seeds, 40) {
				f := simulate(t, all[c.name], seed)
				t.Logf("seed %d: %s", seed, f.timeline)
				frozen, picture, lostAudio = append(frozen, f.frozen), append(picture, f.picture), append(lostAudio, f.lostAudio)
				upKbps, limited = append(upKbps, f.upKbps), append(limited, float64(flag(f.limited, 100)))
			}
			t.Logf("frozen %.2f ± %.2f s, video %.1f ± %.1f %%, lost audio %.2f %%, upload %.0f kbit/s, a limit in %.0f %% of the calls",
				frozen.mean(), frozen.standardError(), picture.mean(), picture.standardError(), lostAudio.mean(), upKbps.mean(), limited.mean())
			if frozen.mean() > c.frozen || picture.mean() < c.picture || lostAudio.mean() > c.lostAudio {
				t.Errorf("want at most %v s frozen, %v %% of the video, and at most %v %% lost audio", c.frozen, c.picture, c.lostAudio)
			}
			if c.limited && limited.mean() < 70 || !c.limited && limited.mean() > 15 {
				t.Errorf("the publisher needs a limit: %v", c.limited)
			}
		})
	}
}

type sample []float64

func (s sample) mean() (sum float64) {
	for _, v := range s {
		sum += v
	}
	return sum / float64(len(s))
}

func (s sample) standardError() float64 {
	mean, squares := s.mean(), 0.0
	for _, v := range s {
		squares += (v - mean) * (v - mean)
	}
	return math.Sqrt(squares) / float64(len(s))
}
