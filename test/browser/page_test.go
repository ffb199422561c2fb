//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// page is one peer in the browser.
type page struct {
	t      *testing.T
	bridge *bridge
	number int
	name   string
}

// view is what a page knows of its room (page.js, look).
type view struct {
	ID       string
	Status   string // of our own SDK
	Events   []event
	Peers    map[string]any // other peers' metadata
	Tracks   map[string]remote
	Outbound []outbound
	Relay    string // transport to the TURN server
	Arrived  int    // bytes on the path in use

	ICEServers []string // URLs

	Cipher, DTLSRole string // only in Chromium
}

// event is one that the SDK emitted.
type event struct{ Name, Detail string }

// remote is a track of another peer.
type remote struct {
	Peer, Kind, Encoding, Codec, Voice string
	Metadata                           any
	Simulcast                          struct {
		Enabled                            bool
		ActiveEncodings, DisabledEncodings []string
	}
	Ready         bool
	Frames        int // decoded
	Width, Height int // pixels
	Freezes       int
	Frozen        float64 // seconds
	Energy        float64 // of the audio
	Packets, Lost int

	Keyframes          int // decoded
	KeyframeRequests   int
	Samples, Concealed int // of the audio
	ConcealedSilence   int
	Suspended          bool
}

// outbound is a stream that the page sends.
type outbound struct {
	Kind, RID, Codec string
	Active           bool
	Frames           int // encoded
	Packets          int
	Width, Height    int
}

// open opens a page with a client.
func open(t *testing.T, with client, name string) *page {
	t.Helper()
	return theBridge(t, with.browser, "bridge.mjs").open(t, with.sdk, name)
}

func (b *bridge) open(t *testing.T, sdk, name string) *page {
	t.Helper()
	return b.openProgram(t, "page.js", sdk, name)
}

// openProgram opens a page that runs a script of this folder with an SDK.
func (b *bridge) openProgram(t *testing.T, program, sdk, name string) *page {
	t.Helper()
	result, err := b.ask("open", map[string]any{"program": program, "sdk": sdk})
	if err != nil {
		t.Fatalf("open a page: %v", err)
	}
	p := &page{t: t, bridge: b, name: name}
	if err := json.Unmarshal(result, &p.number); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.close)
	return p
}

func (p *page) close() {
	p.bridge.checkRecoveries(p.t, p.number, p.name)
	if p.t.Failed() {
		state, err := p.bridge.ask("call", map[string]any{"page": p.number, "name": "look"})
		p.t.Logf("---- %s ----\n%s %v", p.name, state, err)
		p.bridge.logConsole(p.t, p.number, p.name)
	}
	if _, err := p.bridge.ask("close", map[string]any{"page": p.number}); err != nil {
		p.t.Errorf("%s: %v", p.name, err)
	}
}

// call calls a function of page.js; result may be nil.
func (p *page) call(name string, args map[string]any, result any) {
	p.t.Helper()
	answer, err := p.bridge.ask("call", map[string]any{"page": p.number, "name": name, "args": args})
	if err == nil && result != nil {
		err = json.Unmarshal(answer, result)
	}
	if err != nil {
		p.t.Fatalf("%s: %s: %v", p.name, name, err)
	}
}

func (p *page) look() view {
	p.t.Helper()
	var v view
	p.call("look", nil, &v)
	return v
}

// until polls the page's view until cond holds, and returns that view.
func (p *page) until(limit time.Duration, what string, cond func(v view) bool) view {
	p.t.Helper()
	var v view
	testkit.Within(p.t, limit, p.name+" "+what, paced(func() bool {
		v = p.look()
		return cond(v)
	}))
	return v
}

// paced slows down the polling of a condition that queries a browser, which costs it much CPU time.
func paced(cond func() bool) func() bool {
	return func() bool {
		if cond() {
			return true
		}
		time.Sleep(100 * time.Millisecond)
		return false
	}
}

// emitted counts the events of a name whose detail begins with the given text.
func (v view) emitted(name, detail string) int {
	n := 0
	for _, e := range v.Events {
		if e.Name == name && strings.HasPrefix(e.Detail, detail) {
			n++
		}
	}
	return n
}

// from returns a peer's tracks of a kind that have become ready.
func (v view) from(peer, kind string) map[string]remote {
	found := map[string]remote{}
	for id, track := range v.Tracks {
		if track.Peer == peer && track.Kind == kind && track.Ready {
			found[id] = track
		}
	}
	return found
}

// said is how many packets the page has sent of the sound that it sends longest.
func (v view) said() int {
	most := 0
	for _, o := range v.Outbound {
		if o.Kind == "audio" {
			most = max(most, o.Packets)
		}
	}
	return most
}

// encoded is how many frames of video the page has sent.
func (v view) encoded() int {
	frames := 0
	for _, o := range v.Outbound {
		frames += o.Frames
	}
	return frames
}

func (r remote) String() string {
	return fmt.Sprintf("%s %s %dx%d, %d frames, %d freezes of %.1fs, energy %.4f, %d packets, %d lost, %d keyframe requests",
		r.Kind, r.Codec, r.Width, r.Height, r.Frames, r.Freezes, r.Frozen, r.Energy, r.Packets, r.Lost, r.KeyframeRequests)
}
