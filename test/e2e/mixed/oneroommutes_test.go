package mixed

// The mutes of TestRandomMeetingsInOneRoom. Websocket clients are notified of theirs, and players must not hear a muted encoder.

import (
	"encoding/json"
	"fmt"
	"net/http"
)

// hushedTag is the audio of an attendee whom no player may hear.
const hushedTag = "hushed"

type muteState int

const (
	notMuted muteState = iota
	perhapsMuted
	surelyMuted
)

// hush is what mutes an attendee's audio.
type hush struct{ byHosts, byBackend muteState }

func (h hush) muted() muteState { return max(h.byHosts, h.byBackend) }

func (h *hush) doubt() {
	h.byHosts, h.byBackend = min(h.byHosts, perhapsMuted), min(h.byBackend, perhapsMuted)
}

// muteNewcomer precedes the change of an attendee's tenure.
func (m *meetingModel) muteNewcomer(p *attendee) {
	switch {
	case !m.mutedAll || p.exempt || p.kind == invitedHost:
	case p.passes() == noPass && !p.isAdded() && !p.mayBeConnected():
		p.byHosts = surelyMuted
	default:
		p.byHosts = max(p.byHosts, perhapsMuted)
	}
}

func (l *meetingsLab) mute(p *attendee) {
	id := l.connectedPeer(p)
	switch lot := l.extra.IntN(3); {
	case lot == 0:
		l.note("the backend mutes %s", p.name)
		others := []string{}
		for _, e := range l.showRoom().Peers {
			if e.ID != id && e.Status == "connected" {
				others = append(others, e.ID)
			}
		}
		except, _ := json.Marshal(others) // strings
		l.backend(http.MethodPost, "/mute_all", fmt.Sprintf(`{"except":%s}`, except), nil)
		l.muteAbsent(func(h *hush) *muteState { return &h.byBackend })
		p.byBackend = surelyMuted
	case lot == 1 && !p.isKeyed():
		l.muteEveryone()
	default:
		l.note("a host mutes %s", p.name)
		l.asHost("/peer/" + id + "/mute?source=microphone")
		p.byHosts = surelyMuted
	}

	if l.studio.client == nil && l.studio.id != "" { // its audio is the probe
		l.request(http.MethodDelete, "/room/"+mainRoom+"/peer/"+l.studio.id, "", nil)
		l.remove(l.studio)
	}
}

// muteAbsent is for those whose peers may exist without a connection.
func (l *meetingsLab) muteAbsent(by func(*hush) *muteState) {
	for _, p := range l.people {
		if state := by(&p.hush); !p.isConnected() {
			*state = max(*state, perhapsMuted)
		}
	}
}

func (l *meetingsLab) muteEveryone() {
	l.note("a host mutes everyone")
	path := "/mute_all"
	if l.studio.client != nil {
		path += "?except=" + l.studio.id
	}
	l.asHost(path)

	l.mutedAll = true
	l.muteAbsent(func(h *hush) *muteState { return &h.byHosts })
	for _, p := range l.people {
		if p.isConnected() && p != l.studio {
			p.byHosts = surelyMuted
		}
	}
}

func (l *meetingsLab) unmuteEveryone() {
	l.note("a host lets everyone unmute")
	l.asHost("/unmute_microphones")
	l.mutedAll = false
	for _, p := range l.people {
		p.hush = hush{}
	}
}

func (l *meetingsLab) checkMutes(c *meetingClient) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hearsHushed {
		l.t.Fatalf("%s hears someone who is muted", c.who.name)
	}

	want := c.who.muted()
	isWrong := (c.isMuted && want == notMuted) || (!c.isMuted && want == surelyMuted)
	if c.way == byWebsocket && c.who.client == c && isWrong {
		l.t.Fatalf("%s is told that it is muted: %t; the model has %+v", c.who.name, c.isMuted, c.who.hush)
	}
}
