//go:build e2e && bench

package browser

import (
	"fmt"
	"testing"
)

// TestBenchDeploy prints the times of TestSpanningDeploy, which depend on the machine.
func TestBenchDeploy(t *testing.T) {
	for _, lowLatency := range []bool{true, false} {
		t.Run(fmt.Sprint("lowLatency=", lowLatency), func(t *testing.T) {
			m := startFullMeeting(t, lowLatency)
			t.Logf("the rolling restart has stalled hls.js for %.1f s; target under 2 s", m.rollingRestart())
			stall, lost := m.killOwner()
			t.Logf("after the kill, hls.js has stalled for %.1f s, and the recording lacks %.1f s; target 3 s", stall, lost)
		})
	}
}
