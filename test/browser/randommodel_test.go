//go:build e2e

package browser

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// clientKind is a client that takes part in TestRandomMeeting.
type clientKind struct {
	name    string
	sdk     string // a name in bridge.mjs
	release string // in place of sdk: the commit whose client this is
	app     string // a function of random/apps.js
	options map[string]any

	resumes      bool // it keeps its media when it loses the websocket
	subscribes   bool // it chooses whom it receives
	stopsDevices bool // it turns a device off when it loses the permission
}

var clientKinds = []clientKind{
	{name: "fjord", sdk: ownSDK, app: "fjordApp", resumes: true, subscribes: true, stopsDevices: true},
	{
		name: "fjord with a pool", sdk: ownSDK, app: "fjordApp", resumes: true, subscribes: true, stopsDevices: true,
		options: map[string]any{"pool": map[string]int{"audio": 4, "video": 6}},
	},
	{name: "ts-client 0.5", sdk: newest.sdk, app: "fishjamApp"},
	{name: "fjord " + testkit.ReleaseName, release: testkit.Release, app: "fjordApp", resumes: true, subscribes: true, stopsDevices: true},
}

// device is the model of a camera, a microphone or a screen.
type device struct {
	source, permission string
	on, muted          bool
	label              int // what its frames show (random/devices.js); 0 for a microphone
}

// participant is a page, and the model of its state.
type participant struct {
	*page
	kind    clientKind
	account invitation
	link    *link

	present      bool
	mutedByHost  bool
	devices      []*device
	denied       map[string]bool // by permission
	unsubscribed map[*participant]bool

	mayRejoin    []string // the causes that were provoked since the last check
	checkedLines int      // of its console
}

// observation is the result of observe in random/page.js.
type observation struct {
	Connected bool
	Peers     []string
	Playing   []struct {
		Peer, Kind string
		Label      int
		Value      float64 // the brightness of the frame's changing half, or the total audio energy
	}
}

// flow is media of a peer that a participant decodes.
type flow struct {
	peer  string
	label int
}

func (f flow) String() string {
	if f.label == 0 {
		return fmt.Sprintf("audio of %.8s", f.peer)
	}
	return fmt.Sprintf("video %d of %.8s", f.label, f.peer)
}

// expects returns whom p must list, and all that it must decode. It must decode nothing else.
func (p *participant) expects(all []*participant, file string) (peers []string, flows []flow) {
	// ts-client emits no trackReady for a component, so its application does not play one.
	if file != "" && p.kind.app != "fishjamApp" && p.present && !p.denied["subscribe"] {
		flows = append(flows, flow{peer: file})
	}
	for _, other := range all {
		if other == p || !other.present || !p.present {
			continue
		}
		peers = append(peers, other.account.Peer)
		for _, d := range other.devices {
			muted := d.muted || other.mutedByHost && d.source == "microphone"
			if d.on && !muted && !other.denied[d.permission] && !p.denied["subscribe"] && !p.unsubscribed[other] {
				flows = append(flows, flow{other.account.Peer, d.label})
			}
		}
	}
	slices.Sort(peers)
	return peers, flows
}

// quietPeriod is how long a page must decode nothing unexpected. It includes a beep of the fake microphone.
const quietPeriod = time.Second

// verdict compares the observations of one page with the model.
type verdict struct {
	since    time.Time // of the last observation that contradicted the model
	values   map[flow]float64
	advances map[flow]int // since then
}

func (v *verdict) restart(problem string) string {
	v.since = time.Now()
	v.advances = map[flow]int{}
	return problem
}

// advanced returns the flows that have a new frame or more audio than in the previous observation.
func (v *verdict) advanced(o observation) (flows []flow) {
	before := v.values
	v.values = map[flow]float64{}
	for _, e := range o.Playing {
		if e.Kind == "audio" || e.Label != 0 { // a muted camera of ts-client sends black frames
			v.values[flow{e.Peer, e.Label}] += e.Value
		}
	}
	for f, value := range v.values {
		previous, known := before[f]
		if known && (f.label == 0 && value-previous > 1e-4 || f.label != 0 && math.Abs(value-previous) > 7) {
			flows = append(flows, f)
		}
	}
	return flows
}

// judge observes the page, and returns what is wrong so far, or "".
func (v *verdict) judge(p *participant, all []*participant, file string) string {
	var o observation
	p.call("observe", nil, &o)
	peers, flows := p.expects(all, file)
	advanced := v.advanced(o)
	slices.Sort(o.Peers)
	if o.Connected != p.present || !slices.Equal(o.Peers, peers) {
		return v.restart(fmt.Sprintf("connected: %t, with the peers %.8q, want %.8q", o.Connected, o.Peers, peers))
	}
	for _, f := range advanced {
		if !slices.Contains(flows, f) {
			return v.restart(fmt.Sprint("must not decode ", f))
		}
		v.advances[f]++
	}
	// One advance could come from the jitter buffer of a stream that has stopped.
	missing := slices.DeleteFunc(flows, func(f flow) bool { return v.advances[f] >= 2 })
	if len(missing) > 0 {
		return fmt.Sprint("does not decode ", missing)
	}
	if time.Since(v.since) < quietPeriod {
		return "has just contradicted the model"
	}
	return ""
}
