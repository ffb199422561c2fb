//go:build e2e && bench

package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// TestBenchGaps measures what an event on one peer's node costs a call of two: the most audio that
// either conceals, and the most video that either has frozen. Both are sums, so no single gap is longer.
func TestBenchGaps(t *testing.T) {
	const rounds = 3
	stop := func(_ *movingCall, n *spanlab.Node) { n.Terminate() }
	kill := func(c *movingCall, n *spanlab.Node) { n.Kill(c.test) }
	for _, event := range []struct {
		name, target string
		media        bool
		happen       func(*movingCall, *spanlab.Node)
	}{
		{"signaling node stops", "none", false, stop},
		{"signaling node is killed", "none", false, kill},
		{"media node stops", "60 ms; video 300 ms", true, stop},
		{"media node is killed", "700 ms", true, kill},
		{"media node goes silent", "1500 ms", true, func(c *movingCall, n *spanlab.Node) { c.UnplugForGood(n) }},
	} {
		var concealed, frozen []int
		for range rounds {
			t.Run(event.name, func(t *testing.T) {
				env := map[string]string{"FJ_PEER_HOST": ""}
				if !event.media {
					env["FJ_REGION"] = "" // so all media stay on the owner node
				}
				c := newMovingCall(t, "chromium", env)
				defer c.end()
				c.add(1, ownSDK, c.home.Address, true)
				p := c.browser.open(t, ownSDK, "affected")
				c.invite().enter(p, map[string]any{"url": []string{c.second.Address, c.third.Address}, "reconnect": true})
				c.pages, c.tracks = append(c.pages, p), append(c.tracks, p.both())
				everyoneSees(c.pages, c.tracks)
				time.Sleep(3 * time.Second)
				before := c.looks()
				event.happen(c, c.second)
				time.Sleep(6 * time.Second)
				everyoneSees(c.pages, c.tracks)
				worst := c.worstSince(before)
				concealed, frozen = append(concealed, worst.Concealed/48), append(frozen, int(1000*worst.Frozen))
				if events := disturbances(c.pages[0].look(), len(before[0].Events)); len(events) > 0 {
					t.Errorf("the other peer has noticed: %v", events)
				}
			})
		}
		if slices.Sort(concealed); len(concealed) == rounds {
			slices.Sort(frozen)
			fmt.Printf("%-28s audio %5d ms, video %5d ms   target %s   (all: %v, %v)\n", event.name, concealed[rounds/2], frozen[rounds/2], event.target, concealed, frozen)
		}
	}
}
