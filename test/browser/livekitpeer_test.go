//go:build e2e

package browser

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// lkClient is one of LiveKit's SDKs, by its name in test/livekit/package.json, and where it runs.
type lkClient struct {
	runtime, sdk   string
	twoConnections bool
}

const lkBrowserSDK = "livekit-client"

var (
	lkChromium    = lkClient{runtime: "chromium", sdk: lkBrowserSDK}
	lkChromiumTwo = lkClient{runtime: "chromium", sdk: lkBrowserSDK, twoConnections: true}
	lkFirefox     = lkClient{runtime: "firefox", sdk: lkBrowserSDK}
	lkFirefoxTwo  = lkClient{runtime: "firefox", sdk: lkBrowserSDK, twoConnections: true}
	lkNode        = lkClient{runtime: "node", sdk: "@livekit/rtc-node"}
	lkNodeTwo     = lkClient{runtime: "node", sdk: "rtc-node-0.13.20", twoConnections: true} // like the SDKs of phones
)

// These have only the functions that TestLiveKitComparison needs.
var (
	// Version 0.13.20 crashes in some resumes, also on livekit-server.
	lkNewNodeTwo = lkClient{runtime: "node", sdk: lkNode.sdk, twoConnections: true}
	lkGo         = lkClient{runtime: "node", sdk: "go", twoConnections: true}
	lkGoOne      = lkClient{runtime: "node", sdk: "go-one"}
	lkSwift      = lkClient{runtime: "node", sdk: "swift", twoConnections: true}
	lkAndroid    = lkClient{runtime: "node", sdk: "android", twoConnections: true}
	lkFlutter    = lkClient{runtime: "node", sdk: "flutter", twoConnections: true}
)

func (c lkClient) isGo() bool    { return c == lkGo || c == lkGoOne }
func (c lkClient) isPhone() bool { return c == lkSwift || c == lkAndroid || c == lkFlutter }

func (c lkClient) program(t *testing.T) string {
	switch {
	case c.isGo():
		return testkit.NeedInstalled(t, "tools/gobot")
	case c.isPhone():
		return "livekit/phone.mjs"
	case c.runtime == "node":
		return "livekit/native.mjs"
	}
	return "livekit/page.js"
}

// lkJoin has the optional parts of a join.
type lkJoin struct {
	room    string         // "": that of the lab
	at      *spanlab.Node  // takes the first websocket; all others go to the balancer
	key     string         // of end-to-end encryption
	claims  map[string]any // see lkToken
	options map[string]any // the SDK's RoomOptions
	lacks   string         // the MIME type of a video codec that a browser does not receive
}

// lkPeer is a participant. Its name is its identity, and its functions are in livekit/participant.js.
type lkPeer struct {
	*page
	lab  *lkLab
	with lkClient
	link *link // carries its websockets
}

// lkMedia is a published track, as receivers recognize it.
type lkMedia struct {
	from, kind string
	label      int // of a video's frames
	pitch      int // of audio in Hz; 0: any
}

// lkView is what a participant knows of its room.
type lkView struct {
	SID          string
	Participants []string
	Tracks       []lkTrack
	Events       []event // by their keys in RoomEvent; the detail is an identity, or else the first argument
	Messages     []struct{ Kind, From, Text string }
}

// lkTrack is a subscribed track.
type lkTrack struct {
	SID, From, Kind, Codec   string
	Encrypted                bool
	Value                    float64 // the brightness of the frame's changing half, or the total audio energy
	Label, Frames, Height    int
	Pitch                    *int // nil in Firefox
	Samples                  int
	Concealed, Packets, Lost int // only in browsers
}

// join connects a participant to l.room, until t ends.
func (l *lkLab) join(t *testing.T, with lkClient, identity string, o lkJoin) *lkPeer {
	t.Helper()
	var joined atomic.Bool
	p := &lkPeer{lab: l, with: with, link: l.forward(t, l.Clients.Addr()+":0", func() string {
		if o.at == nil || joined.Load() {
			return spanlab.Balancer
		}
		return o.at.Address
	})}
	p.page = l.runtime(with.runtime).openProgram(t, with.program(t), with.sdk, identity)
	p.call("join", map[string]any{
		"url": "ws://" + p.link.address(), "token": lkToken(cmp.Or(o.room, l.room), identity, o.claims), "key": o.key, "twoConnections": with.twoConnections, "options": o.options, "lacks": o.lacks,
	}, nil)
	joined.Store(true)
	return p
}

// camera publishes VP8 with two layers, unless changes has codec, backup, simulcast, width, height or rate.
func (p *lkPeer) camera(changes map[string]any) lkMedia {
	p.t.Helper()
	m := lkMedia{from: p.name, kind: "video", label: p.lab.nextLabel()}
	args := map[string]any{"label": m.label}
	maps.Copy(args, changes)
	p.call("camera", args, nil)
	return m
}

// microphone publishes a steady tone.
func (p *lkPeer) microphone() lkMedia {
	p.t.Helper()
	m := lkMedia{from: p.name, kind: "audio", pitch: 300 + 50*(p.lab.nextLabel()%13)}
	if p.with.runtime == "firefox" {
		m.pitch = 1000 // of its fake microphone
	}
	p.call("microphone", map[string]any{"pitch": m.pitch}, nil)
	return m
}

func (p *lkPeer) both() []lkMedia {
	p.t.Helper()
	return []lkMedia{p.camera(nil), p.microphone()}
}

// send sends reliable packets to all others.
func (p *lkPeer) send(texts ...string) {
	p.t.Helper()
	p.call("send", map[string]any{"texts": texts}, nil)
}

// rpc calls a method of another participant. Each has "echo", which returns "CALLER: PAYLOAD".
func (p *lkPeer) rpc(to, method, payload string) (response string) {
	p.t.Helper()
	p.call("rpc", map[string]any{"to": to, "method": method, "payload": payload}, &response)
	return response
}

// evaluate awaits a JavaScript expression, in which room and sdk are defined. result may be nil.
func (p *lkPeer) evaluate(code string, result any) {
	p.t.Helper()
	p.call("evaluate", map[string]any{"code": code}, result)
}

func (p *lkPeer) look() (v lkView) {
	p.t.Helper()
	p.call("look", nil, &v)
	return v
}

func (p *lkPeer) until(what string, cond func(v lkView) bool) (v lkView) {
	p.t.Helper()
	testkit.Within(p.t, mediaLimit, p.name+" "+what, paced(func() bool {
		v = p.look()
		return cond(v)
	}))
	return v
}

// decodes waits for new frames with the right label and new audio with the right pitch. It ignores p's own media.
func (p *lkPeer) decodes(media ...lkMedia) lkView {
	p.t.Helper()
	missing := slices.DeleteFunc(slices.Clone(media), func(m lkMedia) bool { return m.from == p.name })
	values, advances := map[string]float64{}, map[string]int{}
	return p.until(fmt.Sprint("decodes ", missing), func(v lkView) bool {
		missing = slices.DeleteFunc(missing, func(m lkMedia) bool {
			track := v.track(m)
			if before, known := values[track.SID]; known && math.Abs(track.Value-before) > map[string]float64{"audio": 1e-4, "video": 7}[m.kind] {
				advances[track.SID]++
			}
			values[track.SID] = track.Value
			return advances[track.SID] >= 2 // one could come from the jitter buffer of a stream that has stopped
		})
		return len(missing) == 0
	})
}

// never fails the test if the SDK has emitted one of the events.
func (p *lkPeer) never(names ...string) {
	p.t.Helper()
	for _, e := range p.look().Events {
		if slices.Contains(names, e.Name) {
			p.t.Errorf("%s has emitted %v", p.name, e)
		}
	}
}

// track returns the track that plays the media at this moment, or the zero value.
func (v lkView) track(m lkMedia) lkTrack {
	for _, t := range v.Tracks {
		if t.From == m.from && t.Kind == m.kind && t.Label == m.label && (m.pitch == 0 || t.Pitch == nil || math.Abs(float64(*t.Pitch-m.pitch)) < 25) {
			return t
		}
	}
	return lkTrack{}
}

func (v lkView) emitted(name string) int { return view{Events: v.Events}.emitted(name, "") }

// received lists what a sender's messages of a kind said: "data", "text", or "file" with its digest.
func (v lkView) received(kind, from string) (texts []string) {
	for _, m := range v.Messages {
		if m.Kind == kind && m.From == from {
			texts = append(texts, m.Text)
		}
	}
	return texts
}
