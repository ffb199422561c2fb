//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// slowdown is what happens to a browser during a move. It returns the function that ends it.
type slowdown struct {
	name  string
	begin func(p *page) (end func())
}

// drive calls an operation of slowdown.mjs.
func (p *page) drive(op string, fields map[string]any) json.RawMessage {
	p.t.Helper()
	fields["page"] = p.number
	result, err := p.bridge.ask(op, fields)
	if err != nil {
		p.t.Errorf("%s: %v", p.name, err)
	}
	return result
}

// slowdowns has a sixth of the speed in two ways, and a stall of 5 s and a shorter one at each step.
func slowdowns(steps ...string) []slowdown {
	list := []slowdown{
		{"a throttled main thread", func(p *page) func() {
			p.drive("throttle", map[string]any{"rate": 6})
			return func() { p.drive("throttle", map[string]any{"rate": 1}) }
		}},
		{"throttled processes", func(p *page) func() {
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				p.drive("stutter", map[string]any{"rate": 6})
			}()
			return func() {
				p.drive("stutter", map[string]any{"rate": 1})
				<-ended
			}
		}},
	}
	for i, step := range steps {
		for _, seconds := range []int{5, 1 + i} {
			list = append(list, slowdown{fmt.Sprintf("a stall of %d s at the %s", seconds, step), func(p *page) func() {
				p.drive("stallAt", map[string]any{"step": step, "ms": 1000 * seconds})
				return func() { p.drive("awaitStall", map[string]any{}) }
			}})
		}
	}
	return list
}

// moveSlowly stops the media node of a page once for each slowdown. No move may fail.
func moveSlowly(t *testing.T, c *spanlab.Cluster, p *page, list []slowdown, mediaNode func() string, decodes func()) {
	t.Helper()
	for _, s := range list {
		name := mediaNode()
		n := c.Nodes[slices.IndexFunc(c.Nodes, func(n *spanlab.Node) bool { return n.Name == name })]
		end, began := s.begin(p), time.Now()
		n.Terminate()
		t.Logf("%s: %s has stopped after %.1f s", s.name, n.Name, time.Since(began).Seconds())
		testkit.Within(t, spanlab.Limit, "the peer has another media node", paced(func() bool { return mediaNode() != name }))
		decodes()
		end()
		decodes()
		if lines := append(n.Matches("a peer was not moved and stays.*"), unprovoked(p.bridge.console(t, p.number), nil)...); len(lines) > 0 {
			t.Errorf("%s: %v", s.name, lines)
		}
		n.Start()
		c.WaitTrunks(spanlab.Limit)
	}
}

func runningNode(c *spanlab.Cluster) *spanlab.Node {
	return c.Nodes[slices.IndexFunc(c.Nodes, func(n *spanlab.Node) bool { return !n.Exited() })]
}

// startCallOfTwoBrowsers gives each page a browser of its own. The third node is cordoned, so it gets
// media only while no other node is ready.
func startCallOfTwoBrowsers(t *testing.T, sdk string, camera map[string]any) *movingCall {
	c := &movingCall{spanningCall: &spanningCall{Cluster: spanlab.Start(t, map[string]string{"FJ_REGION": ""}), meeting: &meeting{t: t}}, test: t}
	c.room, c.home, c.second, c.third = c.Room("")
	c.node = c.third.Fjord
	c.third.Request(http.MethodPost, "/cluster/nodes/"+c.third.Name+"/cordon", "", nil)
	c.StartBalancer(c.home)
	host, address := c.AddDistantClients(netem.Shape{Delay: 30}), c.third.Address
	if sdk == ownSDK {
		address = spanlab.Balancer
	}
	for _, name := range []string{"slow", "witness"} {
		browser := startBridge(t, "chromium", "bridge.mjs", host)
		t.Cleanup(browser.close)
		p := browser.open(t, sdk, name)
		c.invite().enter(p, map[string]any{"host": address, "reconnect": sdk == ownSDK})
		c.pages, c.tracks = append(c.pages, p), append(c.tracks, []string{p.camera(camera), p.microphone()})
	}
	everyoneSees(c.pages, c.tracks)
	return c
}

//fjord:soak up to ten restarts for each SDK; test/e2e/mixed has the server's rules on simulated time
func TestSlowBrowserMoves(t *testing.T) {
	for sdk, steps := range map[string][]string{ownSDK: {"offer", "answer", "switch", "dial"}, newest.sdk: {"offer", "answer", "switch"}} {
		t.Run(sdk, func(t *testing.T) {
			c := startCallOfTwoBrowsers(t, sdk, nil)
			defer c.end()
			before, id := c.looks(), c.pages[0].id()
			mediaNode := func() string { return runningNode(c.Cluster).Seats(c.room)[id] }
			moveSlowly(t, c.Cluster, c.pages[0], slowdowns(steps...), mediaNode, func() { everyoneSees(c.pages, c.tracks) })
			for i, now := range c.looks() {
				if events := disturbances(now, len(before[i].Events)); len(events) > 0 {
					t.Errorf("%s has noticed: %v", c.pages[i].name, events)
				}
			}
		})
	}
}

//fjord:soak ten restarts for each kind of connection
func TestLiveKitSlowBrowserMoves(t *testing.T) {
	for _, with := range []lkClient{lkChromium, lkChromiumTwo} {
		t.Run(with.String(), func(t *testing.T) {
			c := startLiveKitCall(t, "", with, lkNode)
			slow := c.peers[0]
			c.media = append(c.media, c.peers[1].camera(nil))
			c.allDecode()
			mediaNode := func() string { return peerOfIdentity(runningNode(c.Cluster), c.room, slow.name).Node }
			moveSlowly(t, c.Cluster, slow.page, slowdowns("offer", "answer", "switch", "dial"), mediaNode, c.allDecode)
			slow.never("Reconnecting")
			for _, p := range c.peers {
				p.never("TrackUnsubscribed", "ParticipantDisconnected", "Disconnected")
			}
		})
	}
}
