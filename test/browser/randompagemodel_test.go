//go:build e2e

package browser

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The screens of random/callpage.js.
const (
	inLobby       = "lobby"
	inWaitingRoom = "waiting"
	inCall        = "call"
)

// pageDevice is the model of a microphone or a camera, with the page's words for it.
type pageDevice struct {
	track       string // its type in REST
	stop, start string // its own button
	mute, allow string // the host's button
	notice      string

	chosen      bool // it starts after a reload
	on          bool
	mutedByHost bool
}

// delivery is what a tab's chat must do with a message. It must not show one that has none.
type delivery int

const (
	owed     delivery = iota + 1
	shown             // it stays until the visit ends or the tab closes
	possible          // its peer has gone before a check
)

// pageUser is a call page, and the model of its state. Its name has a number that counts its peers,
// so that a host never presses the button of an earlier one.
type pageUser struct {
	*visitor
	link          *link
	firstName     string
	hasViewerLink bool
	peers         int

	screen    string
	peer      string // "" while the room has none
	leftAt    time.Time
	hasVisit  bool // that has entered the call
	hasNoPass bool // since "Leave"
	isViewer  bool
	hand      bool
	devices   []*pageDevice // the microphone comes first

	chat       map[string]delivery // by text
	received   []string            // by its peer, from others
	hasWritten bool                // as this peer
	hasLeft    bool                // as this peer
	mayHaveGap bool                // the tab has outlasted a peer, or lacks own messages, which the server does not replay
}

// enter is the model of a join that succeeds.
func (m *pageMeeting) enter(p *pageUser) {
	isNewcomer := p.peer == "" || p.hasNoPass
	if isNewcomer && p != m.host && !p.isViewer && (m.settings["joinMuted"] || m.mutedAll) {
		p.devices[0].mutedByHost = true
	}

	p.screen, p.hand, p.hasNoPass, p.hasVisit = inCall, false, false, true
	for _, d := range p.devices {
		d.on = d.on && !d.mutedByHost && !p.isViewer
	}
}

// endVisit is the model of "Leave", a removal, the meeting's end and another name.
func (p *pageUser) endVisit() {
	clear(p.chat)
	p.received = nil
	p.hasVisit = false
}

// losePeer is the model of a removal.
func (p *pageUser) losePeer() {
	p.mayHaveGap = p.mayHaveGap || p.peer != ""
	p.screen, p.peer, p.isViewer = inLobby, "", p.hasViewerLink
	p.received, p.hasWritten, p.hasLeft = nil, false, false
	for _, d := range p.devices {
		d.mutedByHost = false
	}

	for text, state := range p.chat {
		if state == owed {
			p.chat[text] = possible
		}
	}
}

func (d *pageDevice) button() string {
	if d.on {
		return d.stop
	}
	return d.start
}

func (p *pageUser) handButton() string {
	if p.hand {
		return "Lower hand"
	}
	return "Raise hand"
}

// hostButton is "" if the host has none for the device.
func (p *pageUser) hostButton(d *pageDevice) string {
	switch {
	case d.mutedByHost:
		return fmt.Sprintf(d.allow, p.name)
	case d.on:
		return fmt.Sprintf(d.mute, p.name)
	}
	return ""
}

// judgeOwn compares the screen, the controls and the peer. It learns the id of a new peer.
func (p *pageUser) judgeOwn() []string {
	var got, want struct{ Screen, Controls, Peer string }
	p.do("evaluate", map[string]any{"code": "user.own()"}, &got)

	want.Screen = p.screen
	if p.screen == inCall {
		if p.peer == "" {
			p.peer = got.Peer
		}
		want.Peer = p.peer
		want.Controls = strings.Join([]string{p.devices[0].button(), p.devices[1].button(), p.handButton()}, ",")
	}

	if got != want {
		return []string{fmt.Sprintf("has %q, want %q", got, want)}
	}
	return nil
}

// pageView is the result of observe in random/callpage.js.
type pageView struct {
	Notice                string
	People, Buttons, Chat []string
	HasGap                bool
}

// judge returns what is wrong with a page so far.
func (m *pageMeeting) judge(p *pageUser) (problems []string) {
	var got pageView
	p.do("evaluate", map[string]any{"code": "user.observe()"}, &got)
	compare := func(what string, got, want []string) {
		if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
			problems = append(problems, fmt.Sprintf("has the %s %q, want %q", what, got, want))
		}
	}

	compare("notice", []string{got.Notice}, []string{m.noticeOf(p)})
	compare("participants", got.People, m.rosterOf(p))
	compare("host's buttons", got.Buttons, m.buttonsOf(p))
	return append(problems, m.judgeChat(p, got)...)
}

func (m *pageMeeting) rosterOf(p *pageUser) (names []string) {
	for _, other := range m.people {
		if p.screen == inCall && other.screen == inCall && (other == p || !other.isViewer) {
			names = append(names, other.name)
		}
	}
	return names
}

// noticeOf is the first sentence of the status line.
func (m *pageMeeting) noticeOf(p *pageUser) string {
	muted := slices.IndexFunc(p.devices, func(d *pageDevice) bool { return d.mutedByHost })
	switch {
	case p.screen != inCall:
		return m.lobbyOf(p)
	case p.isViewer:
		return "You are a viewer"
	case muted >= 0:
		return "The host has " + p.devices[muted].notice
	case len(m.rosterOf(p)) == 1:
		return "No other participant is here"
	}
	return ""
}

func (m *pageMeeting) lobbyOf(p *pageUser) string {
	var role, restriction string
	if p == m.host {
		role = "You are a host"
	} else if p.isViewer {
		role = "You are a viewer"
	}

	if m.settings["locked"] {
		restriction = "This call is locked: new guests cannot join."
	} else if m.settings["waitingRoom"] {
		restriction = "New guests wait until a host admits them."
	}
	return role + "|" + restriction
}

// buttonsOf has the buttons in a host's lists, and the ids of the boxes that are ticked.
func (m *pageMeeting) buttonsOf(p *pageUser) (buttons []string) {
	if p != m.host || p.screen != inCall {
		return nil
	}

	for setting, on := range m.settings {
		if on {
			buttons = append(buttons, "host-"+setting)
		}
	}

	for _, other := range m.people {
		if other.screen == inCall && other.hand {
			buttons = append(buttons, "Lower the hand of "+other.name)
		}

		switch {
		case other == p || other.screen == inLobby:
		case other.screen == inWaitingRoom:
			buttons = append(buttons, "Admit "+other.name, "Deny "+other.name)
		case other.isViewer:
			buttons = append(buttons, "Promote "+other.name, "Remove "+other.name)
		default:
			buttons = append(buttons, other.hostButton(other.devices[0]), other.hostButton(other.devices[1]), "Remove "+other.name)
		}
	}
	return slices.DeleteFunc(buttons, func(label string) bool { return label == "" })
}

// judgeChat lets a message be missing only if a node has stopped, and the page marks a gap.
func (m *pageMeeting) judgeChat(p *pageUser, got pageView) (problems []string) {
	for i, text := range got.Chat {
		switch {
		case p.chat[text] == 0:
			problems = append(problems, fmt.Sprintf("shows %q, which was not sent to it", text))
		case slices.Index(got.Chat, text) < i:
			problems = append(problems, fmt.Sprintf("shows %q twice", text))
		default:
			p.chat[text] = shown
		}
	}

	expectsOwed := p.screen == inCall && (!got.HasGap || !m.lostNode)
	for text, state := range p.chat {
		if (state == shown || (state == owed && expectsOwed)) && !slices.Contains(got.Chat, text) {
			problems = append(problems, fmt.Sprintf("lacks %q", text))
		}
	}

	if got.HasGap && !m.lostNode && !p.mayHaveGap {
		problems = append(problems, "marks a gap in the chat without a cause")
	}
	return problems
}
