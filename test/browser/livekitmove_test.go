//go:build e2e

package browser

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// lkCall has a participant of each client on a cluster of three, at 60 ms RTT. The first has a camera.
type lkCall struct {
	*lkLab
	peers []*lkPeer
	media []lkMedia
}

func startLiveKitCall(t *testing.T, key string, clients ...lkClient) *lkCall {
	c := &lkCall{lkLab: startLiveKit(t, lkSetup{nodes: 3, path: netem.Shape{Delay: 30}})}
	for i, with := range clients {
		p := c.join(t, with, fmt.Sprint(with.runtime, i), lkJoin{at: c.node(i), key: key})
		c.peers, c.media = append(c.peers, p), append(c.media, p.microphone())
	}
	c.media = append(c.media, c.peers[0].camera(nil))
	c.allDecode()
	return c
}

func (c *lkCall) allDecode() {
	for _, p := range c.peers {
		p.decodes(c.media...)
	}
}

// start returns when the balancer uses the node again.
func (c *lkCall) start(n *spanlab.Node) {
	n.Start()
	c.WaitTrunks(spanlab.Limit)
	testkit.Within(c.t, spanlab.Limit, "the balancer checks "+n.Name, paced(func() bool { return c.BalancerUses(n) }))
}

// Acceptance test 7. Each participant sends numbered reliable messages throughout.
func TestLiveKitRollingRestart(t *testing.T) {
	restartAllUnder(t, lkChromiumTwo, lkChromium, lkNode, lkNodeTwo)
}

func restartAllUnder(t *testing.T, clients ...lkClient) {
	c := startLiveKitCall(t, "", clients...)
	for _, p := range c.peers {
		p.call("startCounting", nil, nil)
	}
	for i, p := range c.peers { // see docs/reference/livekit.md for an SDK that has sent nothing before a resume
		sender := c.peers[(i+1)%len(c.peers)].name
		p.until("has a message of "+sender, func(v lkView) bool { return len(v.received("data", sender)) > 0 })
	}
	for _, n := range c.Nodes {
		n.Terminate()
		c.start(n)
		c.allDecode()
	}
	for _, sender := range c.peers {
		var sent int
		sender.call("stopCounting", nil, &sent)
		for _, p := range slices.DeleteFunc(slices.Clone(c.peers), func(p *lkPeer) bool { return p == sender }) {
			v := p.until("has the last message of "+sender.name, func(v lkView) bool { return slices.Contains(v.received("data", sender.name), strconv.Itoa(sent-1)) })
			for i, text := range v.received("data", sender.name) {
				if text != strconv.Itoa(i) {
					t.Errorf("message %d of %s reached %s as number %s", i, sender.name, p.name, text)
					break
				}
			}
		}
	}
	c.listsAsActive(len(c.peers))
	c.media = append(c.media, c.peers[1].camera(nil)) // both kinds of negotiation still work
	c.allDecode()
	for _, p := range c.peers {
		p.never("TrackUnsubscribed", "ParticipantDisconnected", "Disconnected")
		if p.with.sdk == lkBrowserSDK { // the native SDK has no other event for a change of websockets
			p.never("Reconnecting")
		}
	}
}

// Swift holds back trickled candidates if the server's offer wins a race, and Android ignores close frames.
func TestLiveKitPhonesMove(t *testing.T) {
	overlap(t, light)
	l := startLiveKit(t, lkSetup{nodes: 2, path: netem.Shape{Delay: 40}})
	var phones []*lkPeer
	for i, with := range []lkClient{lkSwift, lkAndroid, lkFlutter} {
		p := l.join(t, with, with.sdk, lkJoin{at: l.Nodes[0], options: map[string]any{"marksRestartLate": with == lkSwift}})
		p.call("microphone", map[string]any{"pitch": 400 + 100*i}, nil)
		phones = append(phones, p)
	}
	allHear := func() {
		for _, p := range phones {
			testkit.Within(t, mediaLimit, p.name+" hears the others", paced(func() bool {
				var v lkObservation
				if p.call("observe", nil, &v); strings.HasPrefix(v.State, "disconnected") || len(v.Left) > 0 || len(v.Interruptions) > 0 || v.Ignored > 0 {
					t.Fatalf("%s observes %+v", p.name, v)
				}
				heard := 0
				for _, other := range v.Others {
					if len(other.Tracks) == 1 && other.Tracks[0].Decoded != 0 {
						heard++
					}
				}
				return heard == len(phones)-1
			}))
		}
	}
	allHear()
	for _, p := range phones {
		p.call("watchConnections", map[string]any{"on": true}, nil)
	}
	l.Nodes[0].Terminate()
	time.Sleep(lkRecent) // what was decoded before is no longer recent
	allHear()
}
