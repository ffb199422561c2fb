//go:build e2e && bench

package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func cleanPath() netem.Shape { return netem.Shape{Delay: 30} }

// gapsCall starts a call of two, and returns the node that the event is to hit.
type gapsCall func(*testing.T) (*movingCall, *spanlab.Node)

// withOwnSDK has the second peer's websocket on that node, and its media too unless they stay apart.
func withOwnSDK(apart bool) gapsCall {
	return func(t *testing.T) (*movingCall, *spanlab.Node) {
		env := map[string]string{"FJ_PEER_HOST": ""}
		if apart {
			env["FJ_REGION"] = "" // so all media stay on the owner node
		}
		c := startMovingCall(t, "chromium", env, cleanPath())
		c.add(1, ownSDK, c.home.Address, true)
		p := c.browser.open(t, ownSDK, "affected")
		c.invite().enter(p, map[string]any{"url": []string{c.second.Address, c.third.Address}, "reconnect": true})
		c.pages, c.tracks = append(c.pages, p), append(c.tracks, p.both())
		return c, c.second
	}
}

// withWebsocketsElsewhere has the media of both peers on that node.
func withWebsocketsElsewhere(t *testing.T) (*movingCall, *spanlab.Node) {
	c := newSignalingOnlyCall(t, newest, cleanPath())
	return c, c.mediaNode()
}

// behindTheBalancer has the second peer's websocket on that node, and its media too unless they stay apart.
func behindTheBalancer(apart bool, options ...string) gapsCall {
	return func(t *testing.T) (*movingCall, *spanlab.Node) {
		env := map[string]string{}
		if apart {
			env["FJ_REGION"] = ""
		}
		c := startMovingCall(t, "chromium", env, cleanPath())
		hit := c.Nodes[0] // the balancer's first choice
		for c.home == hit {
			c.room, c.home, c.second, c.third = c.Room("")
		}
		c.StartBalancer(nil, options...)
		c.add(1, newest.sdk, c.home.Address, true)
		c.add(1, newest.sdk, spanlab.Balancer, true)
		c.third = c.home // for requests
		return c, hit
	}
}

// TestBenchGaps measures what an event on one peer's node costs a call of two: the longest time in which
// either plays no audio packet, less that packet's 20 ms, and the longest between two video frames.
func TestBenchGaps(t *testing.T) {
	const rounds = 3
	stop := func(_ *movingCall, n *spanlab.Node) { n.Terminate() }
	kill := func(c *movingCall, n *spanlab.Node) { n.Kill(c.test) }
	unplug := func(c *movingCall, n *spanlab.Node) { c.UnplugForGood(n) }
	for _, event := range []struct {
		name, target string
		start        gapsCall
		happen       func(*movingCall, *spanlab.Node)
	}{
		{"signaling node stops", "none", withOwnSDK(true), stop},
		{"signaling node is killed", "none", withOwnSDK(true), kill},
		{"media node stops", "60 ms; video 300 ms", withOwnSDK(false), stop},
		{"media node is killed", "700 ms", withOwnSDK(false), kill},
		{"media node goes silent", "1500 ms", withOwnSDK(false), unplug},
		{"SDK, media node stops", "60 ms", withWebsocketsElsewhere, stop},
		{"SDK, media node is killed", "700 ms", withWebsocketsElsewhere, kill},
		{"SDK, media node goes silent", "1500 ms", withWebsocketsElsewhere, unplug},
		{"SDK, signaling node is killed", "900 ms", behindTheBalancer(true), kill},
		{"SDK, its only node is killed", "1400 ms", behindTheBalancer(false), kill},
		{"SDK, its only node goes silent", "3000 ms", behindTheBalancer(false), unplug},
		{"SDK, the same with fast checks", "3000 ms", behindTheBalancer(false, "fall 2 fastinter 100ms"), unplug},
	} {
		var audio, video []int
		for range rounds {
			t.Run(event.name, func(t *testing.T) {
				c, hit := event.start(t)
				defer c.end()
				everyoneSees(c.pages, c.tracks)
				time.Sleep(3 * time.Second)
				before := c.looks()
				for _, p := range c.pages {
					p.call("watchGaps", nil, nil)
				}
				event.happen(c, hit)
				time.Sleep(6 * time.Second)
				for _, id := range c.tracks[1] {
					c.pages[0].progress(id)
				}
				var a, b struct{ Audio, Video int }
				c.pages[0].call("gaps", nil, &a)
				c.pages[1].call("gaps", nil, &b)
				t.Logf("the first peer: %+v, the second: %+v", a, b)
				audio, video = append(audio, max(a.Audio, b.Audio)-20), append(video, max(a.Video, b.Video))
				if events := disturbances(c.pages[0].look(), len(before[0].Events)); len(events) > 0 {
					t.Errorf("the other peer has noticed: %v", events)
				}
			})
		}
		if slices.Sort(audio); len(audio) == rounds {
			slices.Sort(video)
			fmt.Printf("%-31s audio %5d ms, video %5d ms   target %s   (all: %v, %v)\n", event.name, audio[rounds/2], video[rounds/2], event.target, audio, video)
		}
	}
}
