//go:build e2e && bench

package browser

import (
	"fmt"
	"slices"
	"testing"
)

// TestBenchBreakoutGap measures the longest silence of a groupmate's tone that each client in Chromium and
// Node has while the whole class is split at once.
func TestBenchBreakoutGap(t *testing.T) {
	c := startLiveKitClass(t, 12)
	listeners := c.peers[:lkClassSDKs]

	var gaps []int // in ms
	for range 5 {
		for _, p := range listeners {
			p.call("watchGaps", nil, nil)
		}
		c.allHearTheirGroups()
		for _, p := range listeners {
			p.call("watchGaps", nil, nil) // forgets the time in which it has not heard the other groups
		}

		c.split()
		for _, p := range listeners {
			var gap int
			p.call("gap", nil, &gap)
			gaps = append(gaps, gap)
		}
		c.bringBack()
	}
	t.Log(gaps)

	slices.Sort(gaps)
	median := gaps[len(gaps)/2]
	fmt.Printf("%d gaps have a median of %d ms, and last from %d to %d ms\n", len(gaps), median, gaps[0], gaps[len(gaps)-1])
	if median >= 1500 {
		t.Error("the target is a median under 1.5 s")
	}
}
