//go:build e2e

package browser

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// spanningCall is a room in a cluster of three machines, and Chromium on a fourth.
type spanningCall struct {
	*spanlab.Cluster
	*meeting
	browser             *bridge
	home, second, third *spanlab.Node
}

func newSpanningCall(t *testing.T, env map[string]string) *spanningCall {
	c := &spanningCall{Cluster: spanlab.Start(t, env), meeting: &meeting{t: t}}
	c.room, c.home, c.second, c.third = c.Room("")
	c.node, c.browser = c.third.Fjord, startBridge(t, "chromium", "bridge.mjs", c.Clients)
	t.Cleanup(c.browser.close)
	return c
}

func (c *spanningCall) joinAt(t *testing.T, address, sdk string) *page {
	p := c.browser.open(t, sdk, sdk+" at "+address)
	c.invite().enter(p, map[string]any{"host": address, "reconnect": true})
	return p
}

// A client whose websocket is at another node than its media cannot tell.
//
//fjord:soak TestRandomMeeting relays websockets; this adds the order of events, and older SDKs
func TestSpanningDoors(t *testing.T) {
	overlap(t, light)
	c := newSpanningCall(t, map[string]string{"FJ_REGION": ""})
	for _, sdk := range allSDKs() {
		t.Run(sdk, func(t *testing.T) {
			c.room, c.home, c.second, c.third = c.Room("")
			direct, relayed := c.joinAt(t, c.home.Address, sdk), c.joinAt(t, c.second.Address, sdk)
			speaker := c.joinAt(t, c.third.Address, sdk)
			id, camera := speaker.id(), speaker.camera(nil)
			direct.progress(camera)
			relayed.progress(camera)
			if seat := c.home.Seats(c.room)[relayed.id()]; seat != c.home.Name {
				t.Errorf("its media are on %s", seat)
			}
			speaker.call("disconnect", nil, nil)
			story := func(p *page) []event {
				v := p.until(joinLimit, "sees the speaker leave", func(v view) bool { return v.emitted("peerLeft", "") == 1 })
				return slices.DeleteFunc(v.Events, func(e event) bool { return !strings.Contains(e.Detail, id) && !strings.HasPrefix(e.Name, "track") })
			}
			if diff := cmp.Diff(story(direct), story(relayed)); diff != "" || len(story(direct)) < 4 {
				t.Errorf("events %v differ:\n%s", story(direct), diff)
			}
		})
	}
}

// Clients of a lost home come back through the balancer with their tokens; the others go on.
//
//fjord:soak TestSpanningDeploy kills the owner; this adds an unplugged owner, time limits and the published SDK
func TestSpanningLostHome(t *testing.T) {
	provokes(t, unreported, sessionLost, mediaFailed)
	overlap(t, heavy)
	for fault, limit := range map[string]time.Duration{"killed": 3500 * time.Millisecond, "unplugged": 6 * time.Second} {
		t.Run(fault, func(t *testing.T) {
			c := newSpanningCall(t, nil)
			c.StartBalancer(c.home)
			lost := []*page{c.joinAt(t, spanlab.Balancer, newest.sdk), c.joinAt(t, spanlab.Balancer, ownSDK)}
			safe := []*page{c.joinAt(t, c.second.Address, newest.sdk), c.joinAt(t, c.third.Address, newest.sdk)}
			pages := slices.Concat(lost, safe)
			var tracks [][]string
			for _, p := range pages {
				tracks = append(tracks, []string{p.camera(nil)})
			}
			everyoneSees(pages, tracks)
			before := safe[0].look().Tracks[tracks[3][0]]

			if fault == "killed" {
				c.home.Kill(t)
			} else {
				c.Unplug(c.home)
			}
			testkit.Deadline(t, limit, "its clients are back, with a picture", paced(func() bool {
				return !slices.ContainsFunc(lost, func(p *page) bool {
					v := p.look()
					return v.emitted("joined", "") < 2 || v.Tracks[tracks[2][0]].Frames == 0
				})
			}))
			// The published SDK's camera keeps its id only if the peer was not reported as disconnected.
			frames := safe[0].look().Tracks[tracks[0][0]].Frames
			safe[0].until(mediaLimit, "gets its camera again", func(v view) bool {
				for id, camera := range v.from(lost[0].id(), "video") {
					if id != tracks[0][0] || camera.Frames > frames+5 {
						tracks[0][0] = id
						return true
					}
				}
				return false
			})
			if fault == "unplugged" {
				c.home.Host.Mend()
				c.WaitTrunks(spanlab.Limit)
			}
			everyoneSees(pages, tracks)
			for _, p := range safe {
				if v := p.look(); v.emitted("peerLeft", lost[1].id())+v.emitted("trackRemoved", tracks[1][0]) > 0 {
					t.Errorf("%s has seen our client leave: %v", p.name, v.Events)
				}
				if v := p.look(); v.emitted("socketClose", "") > 0 || v.emitted("peerLeft", safe[0].id())+v.emitted("peerLeft", safe[1].id()) > 0 {
					t.Errorf("%s was disturbed: %v", p.name, v.Events)
				}
			}
			if after := safe[0].look().Tracks[tracks[3][0]]; after.Lost > before.Lost {
				t.Errorf("between survivors: %v, before %v", after, before)
			}
		})
	}
}

// Our client needs no balancer when it is given all addresses.
//
//fjord:soak waits for a silent node to time out
func TestSpanningListOfAddresses(t *testing.T) {
	provokes(t, sessionLost, mediaFailed)
	overlap(t, light)
	c := newSpanningCall(t, nil)
	mover, other := c.browser.open(t, ownSDK, "mover"), c.joinAt(t, c.third.Address, newest.sdk)
	c.invite().enter(mover, map[string]any{"url": []string{c.home.Address, c.second.Address}, "reconnect": true})
	pages, tracks := []*page{mover, other}, [][]string{mover.both(), other.both()}
	everyoneSees(pages, tracks)
	c.Unplug(c.home)
	mover.until(6*time.Second, "is back", func(v view) bool { return v.emitted("joined", "") == 2 })
	everyoneSees(pages, tracks)
}

// Components run on the home, and get the media of all nodes.
//
//fjord:soak TestSpanningDeploy records; this adds the published SDK in another region
func TestSpanningRecording(t *testing.T) {
	overlap(t, light)
	terminal := testkit.Terminal{Dir: t.TempDir()}
	c := newSpanningCall(t, map[string]string{"FJ_COMPONENTS_USED": "recording", "FJ_RESOURCES_BASE_PATH": terminal.Dir})
	c.room, c.home, c.second, c.third = c.Room(`{"videoCodec":"h264"}`)
	c.joinAt(t, c.second.Address, newest.sdk).both()
	c.third.Request(http.MethodPost, "/room/"+c.room+"/component", `{"type":"recording","options":{"format":"mp4"}}`, nil)
	testkit.Within(t, 2*mediaLimit, "ten pictures and sound decode", func() bool {
		time.Sleep(time.Second)
		frames := terminal.Run(t, "ffprobe -v quiet -count_frames -show_entries stream=codec_type,nb_read_frames -of csv raw_recordings/*/*/*.mp4 | cat")
		return len(regexp.MustCompile(`(audio|video),\d\d`).FindAllString(frames, -1)) == 2
	})
}

//fjord:soak two dashboards with four test peers
func TestSpanningRecipe(t *testing.T) {
	overlap(t, heavy)
	host := testkit.NewLab(t).AddHost("10.77.0.1/24")
	host.Run("ip", "route", "add", "default", "dev", "eth0") // browsers look for one
	terminal := testkit.Terminal{Host: host, Dir: t.TempDir()}
	lines := testkit.Doc(t, "docs/cluster/spanning-rooms.md", "Watch a call survive a crash", 3)
	first := terminal.Serve(t, lines[0], "127.0.0.1:5002")
	terminal.Serve(t, lines[1], "127.0.0.1:4002").WaitLog(t, joinLimit, "trunk is up")
	open := func(url string) *dashboard {
		d := openOn(t, "chromium", host, url)
		d.fill("development")
		d.says("#verdict", "Both nodes are up.")
		d.part("rooms")
		return d
	}
	east := open("http://localhost:5002/dashboard")
	east.click("Create a room")
	east.says("#said", " is on f1@localhost")
	west := open("http://localhost:4002/dashboard")
	west.click("Add a peer here")
	west.says("#here", "joined")
	west.click("Add a peer here")
	east.click("Add a peer here")
	east.decodes(2)
	west.part("rooms")
	west.says("#rooms", "connected on f1@localhost", "connected on f2@localhost")
	west.shoot("seats", 1280, 900, "light")
	west.part("cluster")
	west.says("#trunks", "f1@localhost → f2@localhost: 1 × audio", "f2@localhost → f1@localhost: 2 × audio", "bit/s")
	west.shoot("trunks", 1280, 900, "light")

	terminal.Run(t, lines[2])
	first.WaitExit(t, joinLimit)
	west.part("rooms")
	if text := west.says("#rooms", "disconnected"); strings.Count(text, "connected on f2@localhost") != 2 {
		t.Errorf("after the kill: %s", text)
	}
	west.part("test-peers")
	west.click("Add a peer here")
	west.decodes(6)
}
