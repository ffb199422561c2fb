//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// movingCall is a call whose clients are 60 ms away from three nodes and their balancer.
type movingCall struct {
	*spanningCall
	test   *testing.T
	pages  []*page
	tracks [][]string
}

func lossyPath() netem.Shape { return netem.Shape{Delay: 30, Loss: 1} }

func newMovingCall(t *testing.T, browser string, env map[string]string) *movingCall {
	c := startMovingCall(t, browser, env, lossyPath())
	c.StartBalancer(c.home)
	return c
}

func startMovingCall(t *testing.T, browser string, env map[string]string, path netem.Shape) *movingCall {
	c := &movingCall{spanningCall: &spanningCall{Cluster: spanlab.Start(t, env), meeting: &meeting{t: t}}, test: t}
	c.room, c.home, c.second, c.third = c.Room("")
	c.node, c.browser = c.third.Fjord, startBridge(t, browser, "bridge.mjs", c.AddDistantClients(path))
	t.Cleanup(c.browser.close)
	return c
}

// end spares the nodes a drain when the test stops them.
func (c *movingCall) end() { c.third.Status(http.MethodDelete, "/room/"+c.room, "") }

func (c *movingCall) add(peers int, sdk, address string, reconnect bool) {
	for range peers {
		p := c.browser.open(c.test, sdk, fmt.Sprint(sdk, " ", len(c.pages)))
		c.invite().enter(p, map[string]any{"host": address, "reconnect": reconnect})
		c.pages, c.tracks = append(c.pages, p), append(c.tracks, p.both())
	}
	everyoneSees(c.pages, c.tracks)
}

func (c *movingCall) looks() (views []view) {
	for _, p := range c.pages {
		views = append(views, p.look())
	}
	return views
}

// worstSince is the largest increase of each figure, among all tracks of all pages.
func (c *movingCall) worstSince(before []view) (worst remote) {
	for i, now := range c.looks() {
		for _, id := range slices.Concat(c.tracks...) {
			was, track := before[i].Tracks[id], now.Tracks[id]
			worst.Concealed, worst.Frozen = max(worst.Concealed, track.Concealed-was.Concealed), max(worst.Frozen, track.Frozen-was.Frozen)
			worst.Lost = max(worst.Lost, track.Lost-was.Lost)
		}
	}
	return worst
}

// unnoticed checks that no client gets an event because of what happens, and that all decode the
// same streams afterwards. Gaps depend on the machine's load, so TestBenchGaps measures those, and sfu's TestMoveGap limits them.
func (c *movingCall) unnoticed(what string, happen func()) {
	t := c.test
	t.Helper()
	before := c.looks()
	happen()
	everyoneSees(c.pages, c.tracks)
	for i, now := range c.looks() {
		if events := disturbances(now, len(before[i].Events)); len(events) > 0 {
			t.Fatalf("%s: %s has noticed: %v", what, c.pages[i].name, events)
		}
	}
	worst := c.worstSince(before)
	t.Logf("%s: at most %d ms of audio concealed, %.0f ms of video frozen, %d packets lost", what, worst.Concealed/48, 1000*worst.Frozen, worst.Lost)
}

func (c *movingCall) restart(n *spanlab.Node) {
	c.unnoticed("restart of "+n.Name, func() {
		began := time.Now()
		n.Signal(c.test, syscall.SIGTERM)
		n.WaitExit(c.test, 6*spanlab.Limit)
		c.test.Logf("%s has stopped after %.1f s", n.Name, time.Since(began).Seconds())
	})
	n.Start()
	c.WaitTrunks(spanlab.Limit)
}

// mediaNode is that of the first peer.
func (c *movingCall) mediaNode() *spanlab.Node {
	name := c.third.Seats(c.room)[c.pages[0].id()]
	return c.Nodes[slices.IndexFunc(c.Nodes, func(n *spanlab.Node) bool { return n.Name == name })]
}

// Each restart hits the node that has the media. With a drain timeout, a move that a busy machine
// has delayed is retried.
//
//fjord:soak TestSpanningDeploy has a rolling restart; this adds Firefox and a muted track
func TestRollingRestart(t *testing.T) {
	overlap(t, heavy)
	for browser, restarts := range map[string]int{"chromium": 3, "firefox": 1} {
		t.Run(browser, func(t *testing.T) {
			peers := 2
			if soak() {
				peers, restarts = map[string]int{"chromium": 5, "firefox": 2}[browser], 3
			}
			c := newMovingCall(t, browser, map[string]string{"FJ_REGION": "", "FJ_DRAIN_TIMEOUT": "60"})
			defer c.end()
			c.add(peers, ownSDK, spanlab.Balancer, true)
			muted := c.pages[0].microphone()
			c.pages[1].progress(muted)
			c.home.Request(http.MethodPatch, fmt.Sprintf("/room/%s/peer/%s/track/%s", c.room, c.pages[0].id(), muted), `{"muted":true}`, nil)
			c.unnoticed("no restart", func() { everyoneSees(c.pages, c.tracks) })
			for range restarts {
				c.restart(c.mediaNode())
			}
			packets := c.pages[1].look().Tracks[muted].Packets
			if everyoneSees(c.pages, c.tracks); c.pages[1].look().Tracks[muted].Packets != packets {
				t.Error("the muted microphone is forwarded")
			}
			testkit.Within(t, spanlab.Limit, "all peers are connected", func() bool {
				return !slices.ContainsFunc(c.pages, func(p *page) bool { return c.home.Seats(c.room)[p.id()] == "" })
			})
		})
	}
}

// newSignalingOnlyCall is for the published SDK, which cannot change its websocket. So that is on a
// cordoned node, which gets no media.
func newSignalingOnlyCall(t *testing.T, with client, path netem.Shape) *movingCall {
	c := startMovingCall(t, with.browser, map[string]string{"FJ_REGION": "", "FJ_DRAIN_TIMEOUT": "60"}, path)
	c.third.Request(http.MethodPost, "/cluster/nodes/"+c.third.Name+"/cordon", "", nil)
	c.add(2, with.sdk, c.third.Address, false)
	return c
}

//fjord:soak a further rolling restart
func TestRollingRestartOfPublishedSDK(t *testing.T) {
	overlap(t, heavy)
	for _, with := range map[bool][]client{false: {newest}, true: {newest, firefox}}[soak()] {
		t.Run(with.browser, func(t *testing.T) {
			c := newSignalingOnlyCall(t, with, lossyPath())
			defer c.end()
			for range 2 {
				c.restart(c.mediaNode())
			}
			c.pages[1].progress(c.pages[0].microphone()) // it still negotiates
		})
	}
}
