//go:build e2e

package browser

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// adaptLimit covers probe backoff and a publisher's ramp-up.
const adaptLimit = 30 * time.Second

// badNetwork is a meeting whose media pass an emulated link.
type badNetwork struct {
	*meeting
	*sfupeer.Path
}

// meetBehindPath takes further variables as pairs of name and value.
func meetBehindPath(t *testing.T, variables ...string) badNetwork {
	port := testkit.FreePorts(t, 1)[0]
	path := sfupeer.NewPathTo(t, netip.MustParseAddrPort("127.0.0.1:"+strconv.Itoa(port)))
	env := map[string]string{
		"FJ_WEBRTC_TURN_IP": sfupeer.Advertised, "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_PORT_RANGE": fmt.Sprintf("%d-%[1]d", port),
	}
	for pair := range slices.Chunk(variables, 2) {
		env[pair[0]] = pair[1]
	}
	node := startNode(t, env)
	return badNetwork{&meeting{t: t, node: node, room: node.MustPostRoom(t, "").ID}, path}
}

func (m *meeting) joinWith(with client, name string) *page {
	m.t.Helper()
	p := open(m.t, with, name)
	m.invite().enter(p, nil)
	return p
}

// concealed is the share of the next three seconds of a track that the decoder had to conceal.
func (p *page) concealed(track string) float64 {
	p.t.Helper()
	before := p.look().Tracks[track]
	after := p.until(mediaLimit, "plays audio", func(v view) bool { return v.Tracks[track].Samples > before.Samples+3*48_000 }).Tracks[track]
	share := float64(after.Concealed-before.Concealed) / float64(after.Samples-before.Samples)
	p.t.Logf("%s concealed %.1f %%", p.name, 100*share)
	return share
}

// RED is sent under loss and not without it, in both directions, and the decoder uses it.
//
//fjord:soak measures concealment, and runs alone
func TestRedundantAudio(t *testing.T) {
	n := meetBehindPath(t)
	var red [2]atomic.Int64 // packets up and down
	n.Watch(func(down bool, b []byte) {
		const redType = 63                                                                // in Chromium's offers
		if len(b) > 5 && b[0]&0xc0 == 0x40 && b[4]&0xc0 == 0x80 && b[5]&0x7f == redType { // RTP in TURN channel data
			red[map[bool]int{true: 1}[down]].Add(1)
		}
	})
	track := n.joinWith(own, "publisher").microphone()
	listener := n.joinWith(newest, "listener")
	listener.progress(track)
	testkit.Within(t, adaptLimit, "no RED on a clean network", func() bool {
		before := red[0].Load() + red[1].Load()
		listener.concealed(track)
		return red[0].Load()+red[1].Load() == before
	})
	lossy := sfupeer.Impairment{Loss: 0.25, Delay: 40 * time.Millisecond}
	for direction, links := range [][2]sfupeer.Impairment{{lossy, {}}, {{}, lossy}} {
		n.Impair(links[0], links[1])
		testkit.Within(t, adaptLimit, "RED hides most of the loss", func() bool {
			before := red[direction].Load()
			return listener.concealed(track) < 0.08 && red[direction].Load() > before+100
		})
	}
}

// On a link that only carries audio, the video pauses. It is decoded again when the link recovers.
func TestVideoPausesForAudio(t *testing.T) {
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		n := meetBehindPath(t)
		a := n.joinWith(own, "publisher")
		tracks := []string{a.camera(map[string]any{"width": 640, "height": 360, "rate": 20}), a.microphone()}
		a.until(mediaLimit, "sends", func(v view) bool { return v.Arrived > 0 })
		n.Spare()
		b := n.joinWith(client{ownSDK, browser}, "subscriber")
		b.progress(tracks...)
		n.Impair(sfupeer.Impairment{}, sfupeer.Impairment{Bitrate: 90_000})
		b.until(adaptLimit, "is told that the video is paused", func(v view) bool { return v.Tracks[tracks[0]].Suspended })
		testkit.Within(t, adaptLimit, "the audio is whole", func() bool { return b.concealed(tracks[1]) < 0.05 })
		n.Impair(sfupeer.Impairment{}, sfupeer.Impairment{})
		b.until(adaptLimit, "is told that the video is back", func(v view) bool { return !v.Tracks[tracks[0]].Suspended })
		b.progress(tracks...)
	})
}

// decodesAt asks for a layer, and waits for frames of a width.
func (p *page) decodesAt(track, encoding string, width int) {
	p.t.Helper()
	p.until(mediaLimit, "knows the track", func(v view) bool { return v.Tracks[track].Ready })
	p.call("target", map[string]any{"track": track, "encoding": encoding}, nil)
	p.until(adaptLimit, fmt.Sprint("decodes a width of ", width), func(v view) bool { return v.Tracks[track].Width == width })
	p.progress(track)
}

func (p *page) encodes(rids ...string) {
	p.t.Helper()
	p.until(adaptLimit, fmt.Sprint("encodes only ", rids), func(v view) bool {
		return len(v.Outbound) > 0 && !slices.ContainsFunc(v.Outbound, func(o outbound) bool { return o.Active != slices.Contains(rids, o.RID) })
	})
}

func TestLayersFitTheSource(t *testing.T) {
	m := meet(t, own, "")
	a := m.join("a")
	first := a.camera(wide()) // an open device gives no larger size than its first one
	camera := a.camera(map[string]any{"width": 640, "height": 360, "encodings": []string{"l", "m", "h"}})
	a.call("unpublish", map[string]any{"track": first}, nil)
	b := m.join("b")
	b.decodesAt(camera, "l", 320)
	b.decodesAt(camera, "h", 640)
	for _, width := range []int{320, 960, 640} {
		a.call("replace", video(map[string]any{"track": camera, "width": width, "height": width * 9 / 16}), nil)
		b.decodesAt(camera, "h", width)
	}
}

// A publisher encodes only the layers that a subscriber on another node wants, and that subscriber
// can choose the spatial layers of VP9 and AV1.
//
//fjord:soak encodes VP9 and AV1, and runs alone
func TestSpanningLayers(t *testing.T) {
	c := newSpanningCall(t, nil)
	a, b := c.joinAt(t, c.second.Address, ownSDK), c.joinAt(t, c.third.Address, ownSDK)
	camera := a.camera(wide("l", "m", "h"))
	b.decodesAt(camera, "l", 240)
	a.encodes("l")
	b.decodesAt(camera, "h", 960)
	a.call("unpublish", map[string]any{"track": camera}, nil)
	for _, codec := range []string{"vp9", "av1"} {
		camera = a.camera(map[string]any{"width": 960, "height": 540, "svc": codec})
		b.decodesAt(camera, "h", 960)
		b.decodesAt(camera, "l", 240)
		b.decodesAt(camera, "m", 480)
		a.call("unpublish", map[string]any{"track": camera}, nil)
	}
}

// impairSlightly gives the link the loss and jitter of a mediocre wireless network.
func (n badNetwork) impairSlightly() {
	each := sfupeer.Impairment{Loss: 0.02, Delay: 10 * time.Millisecond, Jitter: 5 * time.Millisecond}
	n.Impair(each, each)
}
