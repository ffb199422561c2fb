//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"syscall"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// action is something that happens to a participant who is in the meeting. do performs it, updates
// the model and describes it. It returns "" if the action does not apply. Its choices may depend only
// on the model and on m.random, so that a seed gives the same steps in every run.
type action struct {
	weight int
	do     func(m *randomMeeting, p *participant) string
}

var actions = []action{
	{3, leaveMeeting},
	{18, startOrSwitchDevice},
	{5, stopDevice},
	{3, toggleMute},
	{4, toggleSubscription},
	{4, togglePermission},
	{4, loseWebsocket},
	{2, restartNode},
}

// clusterRestart applies only to persistent rooms.
var clusterRestart = action{3, restartAllNodes}

func joinMeeting(m *randomMeeting, p *participant) string {
	// Until the server has seen the participant leave, it refuses the token as already connected.
	testkit.Within(m.t, spanlab.Limit, p.name+" is disconnected", func() bool { return m.backend().Seats(m.room)[p.account.Peer] == "" })
	p.call("join", map[string]any{"host": p.link.address(), "token": m.token(p)}, nil)
	p.present = true
	return "joins"
}

func leaveMeeting(_ *randomMeeting, p *participant) string {
	p.call("leave", nil, nil)
	p.present = false
	for _, d := range p.devices {
		d.on = false
	}
	return "leaves"
}

func startOrSwitchDevice(m *randomMeeting, p *participant) string {
	d := pick(m.random, p.devices)
	if d.on && d.source == "screen" || p.denied[d.permission] && p.kind.stopsDevices {
		return ""
	}
	if d.source != "microphone" {
		d.label = m.nextLabel()
	}
	verb := map[bool]string{false: "starts", true: "switches"}[d.on]
	p.call("start", map[string]any{"source": d.source, "label": d.label}, nil)
	d.on = true
	return fmt.Sprintf("%s the %s (%s)", verb, d.source, flow{p.account.Peer, d.label})
}

func stopDevice(m *randomMeeting, p *participant) string {
	d := pick(m.random, p.devices)
	if !d.on {
		return ""
	}
	p.call("stop", map[string]any{"source": d.source}, nil)
	d.on = false
	return "stops the " + d.source
}

func toggleMute(m *randomMeeting, p *participant) string {
	d := pickToUndo(m.random, p.devices, func(d *device) bool { return d.muted })
	d.muted = !d.muted
	p.call("mute", map[string]any{"source": d.source, "muted": d.muted}, nil)
	return fmt.Sprintf("sets the %s to muted: %t", d.source, d.muted)
}

func toggleSubscription(m *randomMeeting, p *participant) string {
	other := pickToUndo(m.random, m.participants, func(o *participant) bool { return p.unsubscribed[o] })
	if other == p || !p.kind.subscribes {
		return ""
	}
	p.unsubscribed[other] = !p.unsubscribed[other]
	p.call("subscribe", map[string]any{"id": other.account.Peer, "wanted": !p.unsubscribed[other]}, nil)
	return fmt.Sprintf("subscribes to %s: %t", other.name, !p.unsubscribed[other])
}

func togglePermission(m *randomMeeting, p *participant) string {
	name := pickToUndo(m.random, []string{"publishAudio", "publishVideo", "publishScreen", "subscribe"}, func(n string) bool { return p.denied[n] })
	granted := p.denied[name]
	p.denied[name] = !granted
	m.permit(p, name, granted)
	if p.kind.stopsDevices {
		testkit.Within(m.t, spanlab.Limit, p.name+" has the new permissions", paced(func() bool {
			var permissions map[string]bool
			p.call("permissions", nil, &permissions)
			return permissions[name] == granted
		}))
		for _, d := range p.devices {
			d.on = d.on && !p.denied[d.permission]
		}
	}
	return fmt.Sprintf("gets %s: %t", name, granted)
}

// hostStep sometimes uses a host tool. It has its own generator, so a seed's other steps do not depend on it.
func (m *randomMeeting) hostStep() {
	if m.hostRandom.IntN(stepsPerCheck) == 0 {
		p, do := pick(m.hostRandom, m.participants), pick(m.hostRandom, []func(*randomMeeting, *participant) string{toggleMuteAll, restrictEntry})
		m.t.Logf("%s %s", p.name, do(m, p))
	}
}

func toggleMuteAll(m *randomMeeting, p *participant) string {
	mutes := !slices.ContainsFunc(m.participants, func(other *participant) bool { return other.mutedByHost })
	if mutes {
		m.change(http.MethodPost, "mute_all", fmt.Sprintf(`{"except":[%q]}`, p.account.Peer))
	} else {
		m.change(http.MethodPost, "unmute_all", "")
	}
	for _, other := range m.participants {
		other.mutedByHost = mutes && other != p
	}
	return fmt.Sprint("mutes the others: ", mutes)
}

// restrictEntry changes nothing in the model, because all participants have their peers.
func restrictEntry(m *randomMeeting, _ *participant) string {
	setting := pick(m.hostRandom, []string{"locked", "waitingRoom", "joinMuted"})
	m.change(http.MethodPatch, "meeting", fmt.Sprintf(`{%q:true}`, setting))
	return "turns on " + setting
}

func (m *randomMeeting) permit(p *participant, permission string, granted bool) {
	m.change(http.MethodPatch, "peer/"+p.account.Peer, fmt.Sprintf(`{"permissions":{%q:%t}}`, permission, granted))
}

// change retries like a backend, because the room may be between two owner nodes.
func (m *randomMeeting) change(method, path, body string) (response string) {
	testkit.Within(m.t, spanlab.Limit, "the room is available", func() bool {
		status, text, err := m.backend().Do(method, "/room/"+m.room+"/"+path, body)
		if err != nil || status >= http.StatusBadRequest && status != http.StatusServiceUnavailable {
			m.t.Fatalf("%s %s: %d %s %v", path, body, status, text, err)
		}
		response = text
		return status != http.StatusServiceUnavailable
	})
	return response
}

func loseWebsocket(_ *randomMeeting, p *participant) string {
	p.link.cut()
	p.mayRejoin = append(p.mayRejoin, offerLost)
	if !p.kind.resumes {
		p.mayRejoin = append(p.mayRejoin, unreported)
	}
	return "loses the websocket"
}

// restartNode only signals the node, so that the next steps meet its moves or its failover.
func restartNode(m *randomMeeting, _ *participant) string {
	if m.stopped != nil {
		return ""
	}
	m.stopped = pick(m.random, m.cluster.Nodes)
	signal := pick(m.random, []syscall.Signal{syscall.SIGTERM, syscall.SIGTERM, syscall.SIGKILL})
	m.stopped.Signal(m.t, signal)
	for _, p := range m.participants {
		p.mayRejoin = append(p.mayRejoin, unreported, offerLost, sessionLost, mediaFailed)
	}
	return fmt.Sprintf("is in the meeting while %s is %s", m.stopped.Name, signal)
}

// restartAllNodes waits for the nodes, but not for the clients.
func restartAllNodes(m *randomMeeting, _ *participant) string {
	if m.stopped != nil {
		return ""
	}
	signal := pick(m.random, []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL})
	for _, n := range m.cluster.Nodes {
		n.Signal(m.t, signal)
	}
	m.startAfterExit(m.cluster.Nodes...)
	for _, p := range m.participants {
		p.mayRejoin = append(p.mayRejoin, unreported, offerLost, sessionLost, mediaFailed, networkLost)
	}
	return fmt.Sprintf("is in the meeting while all nodes are %s", signal)
}
