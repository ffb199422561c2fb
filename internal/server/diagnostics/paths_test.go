package diagnostics

import (
	"testing"

	"github.com/fjord-media/fjord/node/dist"
)

func TestLossFollowsRecentSegments(t *testing.T) {
	const unknown = -1
	var w lossWindow
	for _, step := range []struct {
		segments, retransmitted uint64
		want                    float64
	}{{10, 1, unknown}, {100, 1, 0.01}, {1000, 100, 0.1}, {1600, 100, 0.0625}, {2000, 100, 0}, {2001, 99, 0}, {5, 0, unknown}, {100, 2, 0.02}} {
		got := w.add(dist.Path{Segments: step.segments, Retransmitted: step.retransmitted})
		if got == nil {
			got = new(float64(unknown))
		}
		if *got != step.want {
			t.Errorf("%+v: %v", step, *got)
		}
	}
}
