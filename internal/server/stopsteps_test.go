package server

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

func TestStopFitsTheManual(t *testing.T) {
	manual, err := os.ReadFile("../../docs/operate/restarts.md")
	if err != nil {
		t.Fatal(err)
	}
	figures := regexp.MustCompile("must wait (\\d+) s longer than `FJ_DRAIN_TIMEOUT`, or (\\d+) s with spanning rooms").FindSubmatch(manual)
	if figures == nil {
		t.Fatal("the manual does not say how long a supervisor must wait")
	}

	for i, cfg := range []config.Config{{}, {RoomRouting: config.RoutingSpanning}} {
		figure, err := time.ParseDuration(string(figures[i+1]) + "s")
		if err != nil {
			t.Fatal(err)
		}
		if logged := timeAfterDrain(cfg); logged != figure {
			t.Errorf("the log says %v, and the manual %v", logged, figure)
		}

		var withoutDrain time.Duration
		steps := stopSteps(cfg.RoomRouting == config.RoutingSpanning, false)
		for _, step := range steps {
			withoutDrain += step.limit
		}
		if withoutDrain > figure {
			t.Errorf("a stop without a drain may take %v, but the manual says %v: %v", withoutDrain, figure, steps)
		}
	}
}

func TestOneSlowWaitDoesNotUseUpAStop(t *testing.T) {
	if timeForNodes(true)+handOverTime < cluster.HandOverLimit {
		t.Error("the deadline ends the wait for the copies of the rooms")
	}
	if timeForNodes(false) < cluster.MoveLimit+admit.ResumeTime+admit.LongestPause {
		t.Error("after slow moves, the stop cannot outlast the pause of a node")
	}
}

func TestWaitsOfAStopShareOneDeadline(t *testing.T) {
	r := startServer(t, nil)
	deadline := func() time.Time {
		ctx, cancel := r.withNodesDeadline(t.Context())
		defer cancel()
		at, _ := ctx.Deadline()
		return at
	}

	began := time.Now()
	first := deadline()
	if limit := timeForNodes(false); first.Before(began.Add(limit)) || time.Until(first) > limit {
		t.Errorf("the first wait has %v, want %v", first.Sub(began), limit)
	}
	if second := deadline(); !second.Equal(first) {
		t.Errorf("a later wait ends %v after the first", second.Sub(first))
	}
}
