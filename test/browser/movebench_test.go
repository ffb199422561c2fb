//go:build e2e && bench

package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// TestBenchGapsUnderLoss moves two peers again and again at 1 % loss. It measures the longest time
// between two frames of any video, in each move and in an equally long time without one.
func TestBenchGapsUnderLoss(t *testing.T) {
	const moves, maxRatio = 12, 1.5
	c := startMovingCall(t, "chromium", map[string]string{"FJ_REGION": "", "FJ_DRAIN_TIMEOUT": "60"}, lossyPath())
	defer c.end()
	c.StartBalancer(nil)
	for i := range 2 {
		p := c.browser.open(t, ownSDK, fmt.Sprint("peer ", i))
		c.invite().enter(p, map[string]any{"host": spanlab.Balancer, "reconnect": true})
		c.pages, c.tracks = append(c.pages, p), append(c.tracks, []string{p.camera(map[string]any{"rate": 20}), p.microphone()})
	}
	everyoneSees(c.pages, c.tracks)
	var moving, resting []int
	keyFrames := c.keyFrames()
	for range moves {
		n, began := c.mediaNode(), time.Now()
		moving = append(moving, c.longestVideoGap(func() {
			n.Terminate()
			time.Sleep(time.Second)
		}))
		took := time.Since(began)
		t.Logf("a gap of %d ms, %d keyframes so far", moving[len(moving)-1], c.keyFrames()-keyFrames)
		n.Start()
		c.WaitTrunks(spanlab.Limit)
		resting = append(resting, c.longestVideoGap(func() { time.Sleep(took) }))
	}
	everyoneSees(c.pages, c.tracks)
	slices.Sort(moving)
	slices.Sort(resting)
	fmt.Printf("video gaps in ms with a move %v, without %v; %d keyframes decoded\n", moving, resting, c.keyFrames()-keyFrames)
	if float64(moving[moves/2]) > maxRatio*float64(resting[moves/2]) {
		t.Errorf("the median with a move is over %v times that without", maxRatio)
	}
}

func (c *movingCall) longestVideoGap(during func()) (ms int) {
	for _, p := range c.pages {
		p.call("watchGaps", nil, nil)
	}
	during()
	for _, p := range c.pages {
		var gaps struct{ Video int }
		p.call("gaps", nil, &gaps)
		ms = max(ms, gaps.Video)
	}
	return ms
}

func (c *movingCall) keyFrames() (n int) {
	for _, v := range c.looks() {
		for _, track := range v.Tracks {
			n += track.Keyframes
		}
	}
	return n
}

// TestBenchVideoAfterAStall stops one of two browsers, without a move. It measures how long after the
// stall the video that it receives, and the video that it sends, has its last freeze. Each stall has its
// own call, because the other browser's jitter buffers stay long after one.
func TestBenchVideoAfterAStall(t *testing.T) {
	var returns [2][]int
	for _, seconds := range []int{1, 2, 3, 4, 5} {
		t.Run(fmt.Sprint(seconds, "s"), func(t *testing.T) {
			c := startCallOfTwoBrowsers(t, ownSDK, map[string]any{"width": 640, "height": 480, "rate": 20})
			defer c.end()
			time.Sleep(6 * time.Second)
			ended := c.pages[0].drive("stall", map[string]any{"ms": 1000 * seconds})
			for _, p := range c.pages {
				p.call("watchReturn", map[string]any{"since": ended, "ms": 5000}, nil)
			}
			for i, p := range c.pages {
				var ms int
				p.call("videoReturn", nil, &ms)
				if returns[i] = append(returns[i], ms); ms > 1000 {
					t.Errorf("the video of %s plays after %d ms", p.name, ms)
				}
			}
			everyoneSees(c.pages, c.tracks)
		})
	}
	fmt.Printf("ms from stalls of 1 to 5 s until video plays: received %v, sent %v\n", returns[0], returns[1])
}
