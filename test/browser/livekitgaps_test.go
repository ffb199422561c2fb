//go:build e2e && bench

package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// TestBenchGapsOfLiveKitClients measures the longest audio gap at each participant, as TestBenchGaps does.
// The native SDK does not report played packets, so there it is the longest silence in the decoded tone.
func TestBenchGapsOfLiveKitClients(t *testing.T) {
	const rounds = 3
	kills := 0
	kill := func(c *lkCall) {
		n := c.node(kills)
		kills++
		if n.Kill(c.t); lkControl() != "" {
			c.startControl()
			return
		}
		time.Sleep(5 * time.Second)
		c.start(n)
	}
	restart := func(c *lkCall) {
		if lkControl() != "" { // after one SIGTERM it waits for the end of the call, and a second one ends the call
			kill(c)
			return
		}
		for _, n := range c.Nodes {
			n.Terminate()
			c.start(n)
			time.Sleep(2 * time.Second)
		}
	}
	for _, event := range []struct {
		name, key string
		target    int // milliseconds
		happen    func(*lkCall)
	}{
		{"none", "", 100, func(*lkCall) { time.Sleep(10 * time.Second) }},
		{"restart", "", 100, restart},
		{"encrypted", "a key", 100, restart},
		{"kill", "", 3000, kill},
	} {
		t.Run(event.name, func(t *testing.T) {
			c := startLiveKitCall(t, event.key, lkChromiumTwo, lkFirefox, lkNode)
			time.Sleep(3 * time.Second)
			var longest []int
			for range rounds {
				gaps := make([]int, len(c.peers))
				for _, p := range c.peers {
					p.call("watchGaps", nil, nil)
				}
				time.Sleep(time.Second)
				event.happen(c)
				time.Sleep(2 * time.Second)
				c.allDecode()
				for i, p := range c.peers {
					p.call("gap", nil, &gaps[i])
				}
				fmt.Printf("%-10s gaps in ms at Chromium, Firefox and Node: %v\n", event.name, gaps)
				longest = append(longest, slices.Max(gaps))
			}
			slices.Sort(longest)
			fmt.Printf("%-10s median of the longest gaps %d ms   target %d ms\n", event.name, longest[rounds/2], event.target)
		})
	}
}
