//go:build e2e && bench

package browser

import (
	"fmt"
	"testing"
)

// TestBenchDeploy is TestSpanningDeploy with its limits in seconds, for a quiet machine.
func TestBenchDeploy(t *testing.T) {
	for _, lowLatency := range []bool{true, false} {
		t.Run(fmt.Sprint("lowLatency=", lowLatency), func(t *testing.T) {
			m := startFullMeeting(t, lowLatency)
			if stall := m.rollingRestart(); stall >= 2 {
				t.Errorf("the rolling restart has stalled hls.js for %.1f s", stall)
			}
			stall, lost := m.killOwner()
			t.Logf("after the kill, hls.js has stalled for %.1f s, and the recording lacks %.1f s", stall, lost)
			if lost > 3 {
				t.Error("the recording may lack at most 3 s")
			}
		})
	}
}
