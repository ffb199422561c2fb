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

// gapsCall starts a call, and returns the node that the event is to hit.
type gapsCall func(*testing.T) (*movingCall, *spanlab.Node)

// withOwnSDK has the second peer's websocket on that node, and its media too unless they stay apart.
func withOwnSDK(browser string, apart bool) gapsCall {
	return func(t *testing.T) (*movingCall, *spanlab.Node) {
		env := map[string]string{"FJ_PEER_HOST": ""}
		if apart {
			env["FJ_REGION"] = "" // so all media stay on the owner node
		}
		c := startMovingCall(t, browser, env, cleanPath())
		c.add(1, ownSDK, c.home.Address, true)
		p := c.browser.open(t, ownSDK, "affected")
		c.invite().enter(p, map[string]any{"url": []string{c.second.Address, c.third.Address}, "reconnect": true})
		c.pages, c.tracks = append(c.pages, p), append(c.tracks, p.both())
		return c, c.second
	}
}

// fivePeers are behind the balancer, which spreads their websockets over all nodes.
func fivePeers(t *testing.T) (*movingCall, *spanlab.Node) {
	c := startMovingCall(t, "chromium", map[string]string{"FJ_REGION": ""}, cleanPath())
	c.StartBalancer(nil)
	c.add(5, ownSDK, spanlab.Balancer, true)
	return c, nil
}

// restartAll leaves the pages alone, because reading their statistics takes the CPU from their media.
func restartAll(c *movingCall, _ *spanlab.Node) {
	for _, n := range c.Nodes {
		began := time.Now()
		n.Terminate()
		c.test.Logf("%s has stopped after %.1f s", n.Name, time.Since(began).Seconds())
		n.Start()
		c.WaitTrunks(spanlab.Limit)
		time.Sleep(2 * time.Second) // for the balancer's checks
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

// gapTarget is printed beside the median gaps, in milliseconds; 0: none. One packet's 20 ms count as no gap.
type gapTarget struct{ audio, video int }

// TestBenchGaps measures what an event on one peer's node costs a call: the longest time in which
// a peer plays no packet of an audio track, less that packet's 20 ms, and the longest between two video frames.
func TestBenchGaps(t *testing.T) {
	provokes(t, unreported, sessionLost, mediaFailed)
	const rounds = 3
	stop := func(_ *movingCall, n *spanlab.Node) { n.Terminate() }
	kill := func(c *movingCall, n *spanlab.Node) { n.Kill(c.test) }
	unplug := func(c *movingCall, n *spanlab.Node) { c.UnplugForGood(n) }
	for _, event := range []struct {
		name   string
		target gapTarget
		start  gapsCall
		happen func(*movingCall, *spanlab.Node)
	}{
		{"signaling node stops", gapTarget{audio: 20}, withOwnSDK("chromium", true), stop},
		{"signaling node is killed", gapTarget{audio: 20}, withOwnSDK("chromium", true), kill},
		{"media node stops", gapTarget{audio: 60, video: 300}, withOwnSDK("chromium", false), stop},
		{"media node is killed", gapTarget{audio: 700}, withOwnSDK("chromium", false), kill},
		{"media node goes silent", gapTarget{audio: 1500}, withOwnSDK("chromium", false), unplug},
		{"five peers, no event", gapTarget{}, fivePeers, func(*movingCall, *spanlab.Node) { time.Sleep(10 * time.Second) }},
		{"five peers, rolling restart", gapTarget{audio: 60, video: 300}, fivePeers, restartAll},
		{"Firefox, media node stops", gapTarget{audio: 300}, withOwnSDK("firefox", false), stop},
		{"SDK, media node stops", gapTarget{audio: 60}, withWebsocketsElsewhere, stop},
		{"SDK, media node is killed", gapTarget{audio: 700}, withWebsocketsElsewhere, kill},
		{"SDK, media node goes silent", gapTarget{audio: 1500}, withWebsocketsElsewhere, unplug},
		{"SDK, signaling node is killed", gapTarget{audio: 900}, behindTheBalancer(true), kill},
		{"SDK, its only node is killed", gapTarget{audio: 1400}, behindTheBalancer(false), kill},
		{"SDK, its only node goes silent", gapTarget{audio: 3000}, behindTheBalancer(false), unplug},
		{"SDK, the same with fast checks", gapTarget{audio: 3000}, behindTheBalancer(false, "fall 2 fastinter 100ms"), unplug},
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
				for i, p := range c.pages[:2] { // a gap is measured only when it ends
					p.progress(c.tracks[1-i]...)
				}
				var worst, of struct{ Audio, Video int }
				for _, p := range c.pages {
					p.call("gaps", nil, &of)
					t.Logf("gaps of %s: %+v", p.name, of)
					worst.Audio, worst.Video = max(worst.Audio, of.Audio), max(worst.Video, of.Video)
				}
				audio, video = append(audio, worst.Audio-20), append(video, worst.Video)
				if events := disturbances(c.pages[0].look(), len(before[0].Events)); len(events) > 0 {
					t.Errorf("the other peer has noticed: %v", events)
				}
			})
		}
		if slices.Sort(audio); len(audio) == rounds {
			slices.Sort(video)
			fmt.Printf("%-31s audio %5d ms, video %5d ms   target %+v   (all: %v, %v)\n", event.name, audio[rounds/2], video[rounds/2], event.target, audio, video)
		}
	}
}
