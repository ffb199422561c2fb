//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// mutedMicrophone publishes one that another page has heard, and mutes it over REST.
func (c *movingCall) mutedMicrophone(of, heardBy *page) string {
	var track string
	of.call("publish", map[string]any{"kind": "audio", "metadata": "muted"}, &track)
	heardBy.progress(track)
	c.third.Request(http.MethodPatch, fmt.Sprintf("/room/%s/peer/%s/track/%s", c.room, of.id(), track), `{"muted":true}`, nil)
	everyoneSees(c.pages, c.tracks)
	return track
}

// decodesUndisturbed waits until a page decodes the tracks. Any disturbance since an earlier view fails the test.
func (p *page) decodesUndisturbed(before view, tracks []string) {
	p.t.Helper()
	var last view
	steps := map[string]int{}
	p.until(mediaLimit, "decodes again", func(now view) bool {
		if events := disturbances(now, len(before.Events)); len(events) > 0 {
			p.t.Fatalf("%s has noticed: %v", p.name, events)
		}
		all := true
		for _, id := range tracks {
			if was, track := last.Tracks[id], now.Tracks[id]; track.Frames > was.Frames || track.Kind == "audio" && track.Packets > was.Packets {
				steps[id]++
			}
			all = all && steps[id] > 5 // more than its buffers held
		}
		last = now
		return all
	})
}

func (c *movingCall) staysSilent(muted string, at *page, flowing []string) {
	packets := at.look().Tracks[muted].Packets
	if at.progress(flowing...); at.look().Tracks[muted].Packets != packets {
		c.test.Error("the muted microphone is forwarded")
	}
}

func (p *page) usesGCM(v view) {
	p.t.Helper()
	p.t.Logf("%s is the DTLS %s", p.name, v.DTLSRole)
	if !strings.HasSuffix(v.Cipher, "GCM") {
		p.t.Errorf("%s uses the cipher %q", p.name, v.Cipher)
	}
}

// The published SDK without reconnect outlives its media node, if its websocket is on another. Its
// simulcast layers no longer carry their names by then.
//
//fjord:soak TestRandomMeeting kills nodes; this adds simulcast and an unplugged node
func TestSpanningFailoverOfPublishedSDK(t *testing.T) {
	overlap(t, heavy)
	c := newSignalingOnlyCall(t, newest, lossyPath())
	defer c.end()
	c.tracks[0] = append(c.tracks[0], c.pages[0].camera(map[string]any{"width": 640, "height": 360, "encodings": []string{"l", "m", "h"}}))
	muted := c.mutedMicrophone(c.pages[0], c.pages[1])
	for _, lose := range []func(*spanlab.Node){
		func(n *spanlab.Node) { n.Kill(t); n.Start(); c.WaitTrunks(spanlab.Limit) },
		c.UnplugForGood,
	} {
		before, lost := c.looks(), c.mediaNode()
		lose(lost)
		for i, p := range c.pages {
			p.decodesUndisturbed(before[i], c.tracks[1-i])
		}
		c.staysSilent(muted, c.pages[1], c.tracks[0])
		if c.mediaNode() == lost {
			t.Errorf("REST still names %s", lost.Name)
		}
	}
	c.pages[1].progress(c.pages[0].microphone()) // it still negotiates
}

// The published SDK with reconnect joins again when its only node stops, under new track ids.
//
//fjord:soak a further rolling restart
func TestRollingRestartOfReconnectingSDK(t *testing.T) {
	provokes(t, unreported)
	overlap(t, heavy)
	c := newMovingCall(t, newest.browser, nil)
	defer c.end()
	c.add(1, newest.sdk, c.second.Address, true)
	c.add(1, newest.sdk, spanlab.Balancer, true)
	witness, affected := c.pages[0], c.pages[1]
	muted := c.mutedMicrophone(affected, witness)
	before := witness.look()
	c.home.Signal(t, syscall.SIGTERM)
	c.home.WaitExit(t, 6*spanlab.Limit)
	affected.until(mediaLimit, "joins again", func(v view) bool { return v.emitted("joined", "") > 1 })
	affected.usesGCM(affected.progress(c.tracks[0]...))
	witness.decodesUndisturbed(before, c.tracks[1])
	c.staysSilent(muted, witness, c.tracks[1])
}

// All peers of a killed node join again, and the first finds an empty room. Only the peer that does not
// reconnect has left.
//
//fjord:soak TestRandomMeeting kills nodes; this adds the events that the other peers get
func TestSpanningCrashKeepsTheRoster(t *testing.T) {
	provokes(t, sessionLost, mediaFailed)
	overlap(t, light)
	for _, pool := range []bool{false, true} {
		t.Run(fmt.Sprint("pool=", pool), func(t *testing.T) {
			c := newMovingCall(t, newest.browser, nil)
			defer c.end()
			for i := range 3 {
				p := c.browser.open(t, ownSDK, fmt.Sprint("peer ", i))
				c.invite().enter(p, map[string]any{"host": spanlab.Balancer, "reconnect": i < 2, "pool": pool})
				c.pages, c.tracks = append(c.pages, p), append(c.tracks, []string{p.microphone()})
			}
			everyoneSees(c.pages, c.tracks)
			before := c.looks()
			c.home.Kill(t)
			for i, p := range c.pages[:2] {
				p.until(mediaLimit, "sees the third peer leave", func(v view) bool { return v.emitted("peerLeft", before[2].ID) == 1 })
				now := p.progress(c.tracks[1-i]...)
				p.usesGCM(now)
				if len(now.Peers) != 1 {
					t.Errorf("%s has the peers %v", p.name, now.Peers)
				}
				for _, e := range now.Events[len(before[i].Events):] {
					if e.Detail == before[1-i].ID {
						t.Errorf("%s has noticed the other peer's return: %v", p.name, e)
					}
				}
			}
		})
	}
}
