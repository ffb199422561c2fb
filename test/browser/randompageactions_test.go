//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// pageAction is an action of TestRandomMeetingOnThePage, with the rules of the type action.
type pageAction struct {
	weight int
	do     func(m *pageMeeting, p *pageUser) string
}

var pageActions = []pageAction{
	{30, joinPage},
	{8, reloadPage},
	{3, reopenTab},
	{3, inTheCall(leavePage)},
	{4, inTheCall(toggleDevice)},
	{3, inTheCall(toggleHand)},
	{12, inTheCall(writeMessage)},
	{2, inTheCall(cutPageLink)},
	{2, inTheCall(muteThroughREST)},
	{1, stopNode},
	{10, byHost(moderateDevice)},
	{3, byHost(muteEveryone)},
	{2, byHost(letEveryoneUnmute)},
	{5, byHost(toggleSetting)},
	{30, byHost(admitGuest)},
	{8, byHost(promoteViewer)},
	{4, byHost(removeGuest)},
	{1, byHost(endCall)},
}

func inTheCall(do func(*pageMeeting, *pageUser) string) func(*pageMeeting, *pageUser) string {
	return func(m *pageMeeting, p *pageUser) string {
		if p.screen != inCall {
			return ""
		}
		p.awaitConnection()
		return do(m, p)
	}
}

// byHost passes on whom the host acts.
func byHost(do func(*pageMeeting, *pageUser) string) func(*pageMeeting, *pageUser) string {
	return func(m *pageMeeting, p *pageUser) string {
		if m.host.screen != inCall || p == m.host {
			return ""
		}
		m.host.awaitConnection()
		return do(m, p)
	}
}

func (p *pageUser) awaitConnection() { p.until("is connected", "user.isConnected()") }

func (p *pageUser) awaitLobby() { p.until("the lobby is shown", `user.screen() === "lobby"`) }

// press waits for a button, which is in a panel unless that is "".
func (p *pageUser) press(label, panel string) {
	p.t.Helper()
	p.until("there is "+label, fmt.Sprintf("user.press(%q, %q)", label, panel))
}

// dropAbsent removes a peer well before the server does, 30 s after it has left. The model could not predict that moment.
func (m *pageMeeting) dropAbsent() {
	for _, p := range m.people {
		if p.screen == inLobby && p.peer != "" && time.Since(p.leftAt) >= 18*time.Second {
			m.dropPeer(p)
		}
	}
}

func (m *pageMeeting) dropPeer(p *pageUser) {
	testkit.Within(m.t, spanlab.Limit, "the peer of "+p.name+" is gone", func() bool {
		status := m.backend().Status(http.MethodDelete, "/room/"+m.room+"/peer/"+p.peer, "")
		return status == http.StatusNoContent || status == http.StatusNotFound
	})
	m.t.Logf("%s is away, and is removed", p.name)
	p.losePeer()
}

func joinPage(m *pageMeeting, p *pageUser) string {
	if p.screen != inLobby {
		return ""
	}

	p.awaitLobby()
	p.until("the lobby has the role", fmt.Sprintf(`document.querySelector("#listen").hidden === %t`, p.isViewer))
	if p.isViewer {
		return m.knock(p, "Join")
	}

	sends := m.random.IntN(2) == 0
	for _, d := range p.devices {
		d.on, d.chosen = sends, sends
		if sends {
			p.until("the device is on", fmt.Sprintf(`user.press(%q).then(() => document.querySelector("#lobby-media").textContent.includes(%q))`, d.start, d.stop))
		}
	}

	if sends {
		return m.knock(p, "Join")
	}
	return m.knock(p, "Join to listen")
}

// knock presses a button of the lobby.
func (m *pageMeeting) knock(p *pageUser, button string) string {
	if p.peer == "" {
		p.peers++
		p.name = fmt.Sprint(p.firstName, p.peers)
	}
	if p.peer == "" && (p == m.host || !m.settings["locked"]) { // the last visit ends once the new name has a token
		p.endVisit()
	}

	// Until the server has seen the peer leave, it takes this page for a second tab.
	testkit.Within(m.t, spanlab.Limit, p.name+" is disconnected", func() bool { return m.backend().Seats(m.room)[p.peer] == "" })
	p.run(fmt.Sprintf(`document.querySelector("#name").value = %q`, p.name))
	p.press(button, "")

	isKnown := p == m.host || (p.peer != "" && !p.hasNoPass)
	switch {
	case !isKnown && m.settings["locked"]:
		p.says("#trouble", "has locked this call")
		return "is refused"
	case !isKnown && m.settings["waitingRoom"]:
		p.screen = inWaitingRoom
		return "waits"
	}
	m.enter(p)
	return "enters with " + button
}

func (p *pageUser) leave() {
	if p.screen == inCall {
		p.leftAt = time.Now()
	}
	p.screen = inLobby
}

func leavePage(m *pageMeeting, p *pageUser) string {
	p.press("Leave", "")
	p.leave()
	p.endVisit()

	p.hasNoPass, p.hasLeft, p.mayHaveGap = p != m.host, true, true
	return "leaves"
}

func reloadPage(m *pageMeeting, p *pageUser) string { return "reloads" + m.loadAgain(p, "reload") }

func reopenTab(m *pageMeeting, p *pageUser) string {
	if p.screen == inWaitingRoom { // a closed tab may stay listed for 90 s
		return ""
	}

	// After "Leave", only the closed tab may have had a guest's token.
	if p.hasNoPass && p.peer != "" {
		m.dropPeer(p)
	}

	// A host's peer outlasts its visits, whose messages the new tab does not ask for.
	p.chat, p.mayHaveGap = map[string]delivery{}, p.hasWritten || (p == m.host && p.hasLeft)
	for _, text := range p.received {
		p.chat[text] = owed
	}
	return "reopens the tab" + m.loadAgain(p, "reopen")
}

func (p *pageUser) load(operation string) {
	if p.screen == inCall {
		p.awaitConnection()
	}
	p.leave()
	p.do(operation, map[string]any{}, nil)
	p.awaitLobby()
}

// loadAgain sometimes joins at once.
func (m *pageMeeting) loadAgain(p *pageUser, operation string) string {
	p.load(operation)
	if m.random.IntN(2) == 0 {
		return ""
	}
	return ", and " + m.knockAsRestored(p)
}

// knockAsRestored keeps the devices that a new page has started.
func (m *pageMeeting) knockAsRestored(p *pageUser) string {
	for _, d := range p.devices {
		d.on = d.chosen && !p.isViewer
	}
	return m.knock(p, "Join")
}

// toggleDevice also tries to start a device that the host has muted.
func toggleDevice(m *pageMeeting, p *pageUser) string {
	if p.isViewer {
		return ""
	}

	d := pick(m.random, p.devices)
	button := d.button()
	p.press(button, "")
	if !d.mutedByHost {
		d.on = !d.on
		d.chosen = d.on
	}
	return "presses " + button
}

func toggleHand(_ *pageMeeting, p *pageUser) string {
	button := p.handButton()
	p.press(button, "")
	p.hand = !p.hand
	return "presses " + button
}

// writeMessage waits for the server's confirmation, so that the model knows who had entered by then.
func writeMessage(m *pageMeeting, p *pageUser) string {
	m.messages++
	text := fmt.Sprint("message ", m.messages)
	what := "writes " + text
	p.run(fmt.Sprintf(`document.querySelector("#message").value = %q`, text))

	switch m.random.IntN(4) {
	case 0: // the client repeats it
		p.link.swallow(1) // the message, but not its confirmation
		p.press("Send", "chat")
		what += ", and " + cutPageLink(m, p)
	case 1: // the page repeats it
		p.run("user.isDeaf = true")
		p.press("Send", "chat")
		p.load("reload")
		what += ", reloads, and " + m.knockAsRestored(p)
	default:
		p.press("Send", "chat")
	}
	p.until("the message is confirmed", `!document.querySelector("#messages").textContent.includes("sending…")`)

	p.chat[text], p.hasWritten = shown, true
	for _, other := range m.people {
		if other != p && other.peer != "" && other.hasVisit {
			other.chat[text] = owed
			other.received = append(other.received, text)
		}
	}
	return what
}

func cutPageLink(_ *pageMeeting, p *pageUser) string {
	p.run("globalThis.cutSockets = user.openSockets()")
	p.link.cut()
	p.until("the websocket closes", "cutSockets.every(({ readyState }) => readyState === WebSocket.CLOSED)")
	return "loses the websocket"
}

// stopNode waits until requests succeed again, because a user would have to repeat one that fails. It does not wait for the pages.
func stopNode(m *pageMeeting, _ *pageUser) string {
	what := restartNode(m.randomMeeting, nil)
	if what == "" {
		return ""
	}

	m.lostNode = true
	m.stopped.WaitExit(m.t, 3*spanlab.Limit)
	testkit.Within(m.t, spanlab.Limit, "the balancer drops the node", func() bool { return !m.cluster.BalancerUses(m.stopped) })
	m.change(http.MethodPatch, "meeting", `{"joinMutedAbove":0}`)
	return what
}

func (d *pageDevice) silence() { d.mutedByHost, d.on = true, false }

func muteThroughREST(m *pageMeeting, p *pageUser) string {
	d := pick(m.random, p.devices)
	if p == m.host || !d.on {
		return ""
	}

	var track string
	testkit.Within(m.t, spanlab.Limit, "the room lists the track", func() bool {
		track = m.trackOf(p.peer, d.track)
		return track != ""
	})
	m.change(http.MethodPatch, "peer/"+p.peer+"/track/"+track, `{"muted":true}`)
	d.silence()
	return "has the " + d.track + " muted by the backend"
}

func (m *pageMeeting) trackOf(peer, kind string) string {
	var room struct {
		Peers []struct {
			ID     string
			Tracks []struct{ ID, Type string }
		}
	}
	m.backend().Request(http.MethodGet, "/room/"+m.room, "", &room)

	for _, p := range room.Peers {
		for _, track := range p.Tracks {
			if p.ID == peer && track.Type == kind {
				return track.ID
			}
		}
	}
	return ""
}

func moderateDevice(m *pageMeeting, p *pageUser) string {
	d := pick(m.random, p.devices)
	button := p.hostButton(d)
	if p.screen != inCall || button == "" {
		return ""
	}

	m.host.press(button, "participants")
	d.mutedByHost, d.on = !d.mutedByHost, false
	return "gets the host's " + button
}

func muteEveryone(m *pageMeeting, _ *pageUser) string {
	m.host.press("Mute everyone", "host")
	m.mutedAll = true
	for _, p := range m.people {
		if p != m.host && p.peer != "" && !p.isViewer {
			p.devices[0].silence()
		}
	}
	return "is muted with everyone"
}

func letEveryoneUnmute(m *pageMeeting, _ *pageUser) string {
	m.host.press("Let everyone unmute", "host")
	m.mutedAll = false
	for _, p := range m.people {
		p.devices[0].mutedByHost = false
	}
	return "may unmute with everyone"
}

func toggleSetting(m *pageMeeting, _ *pageUser) string {
	setting := pick(m.random, []string{"joinMuted", "joinMuted", "waitingRoom", "waitingRoom", "locked"})
	on := !m.settings[setting]
	m.host.until("the box is switched", fmt.Sprintf(`((box) => box.checked !== %t && !box.click())(document.querySelector("#host-%s"))`, on, setting))
	testkit.Within(m.t, spanlab.Limit, "the room has the setting", func() bool {
		var meeting struct{ Data map[string]any }
		return json.Unmarshal([]byte(m.change(http.MethodGet, "meeting", "")), &meeting) == nil && meeting.Data[setting] == on
	})
	m.settings[setting] = on

	for _, p := range m.people {
		if p.screen == inWaitingRoom && !m.settings["waitingRoom"] {
			m.enter(p)
		}
	}
	return fmt.Sprintf("gets %s: %t", setting, on)
}

func admitGuest(m *pageMeeting, p *pageUser) string {
	if p.screen != inWaitingRoom {
		return ""
	}
	m.host.press("Admit "+p.name, "host")
	m.enter(p)
	return "is admitted"
}

func promoteViewer(m *pageMeeting, p *pageUser) string {
	if p.screen != inCall || !p.isViewer {
		return ""
	}

	m.host.press("Promote "+p.name, "host")
	p.until("knows of the promotion", "!"+pageCall+".hidden")
	p.isViewer, p.hand = false, false
	return "is promoted"
}

func removeGuest(m *pageMeeting, p *pageUser) string {
	if p.screen != inCall {
		return ""
	}

	panel := "participants"
	if p.isViewer {
		panel = "host"
	}
	m.host.press("Remove "+p.name, panel)
	p.losePeer()
	p.endVisit()

	m.settings["waitingRoom"] = true // the dialog's default
	return "is removed"
}

func endCall(m *pageMeeting, _ *pageUser) string {
	m.host.press("End for everyone", "host")
	m.mutedAll = false
	for _, p := range m.people {
		waits := p.screen == inWaitingRoom
		p.losePeer()
		p.endVisit()
		if waits {
			p.screen = inWaitingRoom
		}
	}
	return "has the call ended"
}
