package mixed

// The steps of TestRandomMeetingsInOneRoom.

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// act takes one step. Each reports whether it was possible.
func (l *meetingsLab) act() {
	by := func(do func(*attendee), matches func(*attendee) bool) func() bool {
		return func() bool {
			p := l.someone(func(p *attendee) bool { return p != l.studio && matches(p) })
			if p != nil {
				do(p)
			}
			return p != nil
		}
	}
	always := func(do func()) func() bool { return func() bool { do(); return true } }

	hasClient := func(p *attendee) bool { return p.client != nil }
	hasPage := func(p *attendee) bool { return hasClient(p) && (p.isInvited() || p.kind == tokenUser) }
	isMovable := func(p *attendee) bool {
		return hasClient(p) && (p.kind == liveKitUser || p.kind == phoneCaller) && time.Now().After(p.sideUntil)
	}
	steps := []struct {
		weight int
		take   func() bool
	}{
		{36, by(l.visit, func(p *attendee) bool { return p.client == nil })},
		{4, by(l.hangUp, hasClient)},
		{7, by(l.loseConnection, hasClient)},
		{2, by(l.reload, (*attendee).isConnected)},
		{3, by(l.pressLeave, hasPage)},
		{8, by(l.move, isMovable)},
		{2, by(l.removeConnected, (*attendee).isConnected)},
		{3, l.removeAway},
		{9, always(l.changeSettings)},
		{14, l.decide},
		{3, always(l.revokeLinks)},
		{4, always(l.endMeeting)},
		{1, always(l.recreateRoom)},
		{2, l.record},
		{3, l.download},
		{12, l.wait},
		{2, l.restart},
	}

	var lots []func() bool
	for _, step := range steps {
		lots = append(lots, slices.Repeat([]func() bool{step.take}, step.weight)...)
	}
	for taken := false; !taken; {
		taken = pickFrom(l.random, lots...)()
	}
}

// asHost uses a tool as a host in the call does, or else with a new link.
func (l *meetingsLab) asHost(path string) {
	l.t.Helper()
	host := l.someone(func(p *attendee) bool {
		return p.kind == invitedHost && p.isConnected() && surelyWithin(p.issued, tokenTime)
	})
	if host == nil {
		host = &attendee{link: l.newLink(true, 60)}
	}

	status, text := l.request(http.MethodPost, "/call"+path, host.credentials(), nil)
	if status != http.StatusNoContent {
		l.t.Fatalf("%s by the host %q gets %d %s", path, host.name, status, text)
	}
}

func (l *meetingsLab) removePeer(id string) {
	if l.random.IntN(2) == 0 {
		l.asHost("/peer/" + id + "/remove")
	} else {
		l.backend(http.MethodDelete, "/peer/"+id, "", nil)
	}
}

func (l *meetingsLab) removeConnected(p *attendee) {
	l.note("%s is removed", p.name)
	l.removePeer(l.connectedPeer(p))
	l.remove(p)
	l.expel(p)
}

// pickListed sorts by the attendees, because ids are random.
func (l *meetingsLab) pickListed(list []rosterEntry) (p *attendee, id string) {
	p = l.someone(func(p *attendee) bool {
		i := slices.IndexFunc(list, func(e rosterEntry) bool { return e.is(p) })
		if i >= 0 {
			id = list[i].ID
		}
		return i >= 0
	})
	return p, id
}

func (l *meetingsLab) removeAway() bool {
	p, id := l.pickListed(l.showMeeting().Away)
	if p == nil {
		return false
	}

	l.note("%s is removed while away", p.name)
	l.removePeer(id)
	l.remove(p)
	if p.isConnected() { // it only publishes
		l.expel(p)
	}
	return true
}

func (l *meetingsLab) changeSettings() {
	name, on := pickFrom(l.random, "locked", "waitingRoom"), l.random.IntN(4) > 0
	l.note("%s is set to %t", name, on)
	waiting := l.showMeeting().Waiting
	byHost := l.random.IntN(2) == 0
	if byHost {
		l.asHost(fmt.Sprintf("/settings?%s=%t", name, on))
	} else {
		l.backend(http.MethodPatch, "/meeting", fmt.Sprintf(`{%q:%t}`, name, on), nil)
	}

	if name == "locked" {
		l.locked = on
		return
	}

	l.waitingRoom = on
	for _, e := range waiting {
		if p := l.attendeeOf(e); p != nil && !on {
			l.admit(p, byHost)
		} else if !on { // the former token of a guest
			l.newcomer.extend(time.Time{}, time.Now())
		}
	}
}

func (l *meetingsLab) decide() bool {
	p, id := l.pickListed(l.showMeeting().Waiting)
	if p == nil {
		return false
	}

	decision := pickFrom(l.random, "admit", "admit", "admit", "deny")
	l.note("%s: %s", decision, p.name)
	byHost := l.random.IntN(2) == 0
	if byHost {
		l.asHost("/waiting/" + id + "/" + decision)
	} else {
		l.backend(http.MethodPost, "/waiting/"+id+"/"+decision, "", nil)
	}

	if decision == "admit" {
		l.admit(p, byHost)
	} else {
		l.deny(p)
	}
	return true
}

func (l *meetingsLab) revokeLinks() {
	host := l.someone(func(p *attendee) bool { return p.kind == invitedHost && p.isConnected() && l.isValid(p.link) })
	if host == nil {
		l.note("the backend revokes the links")
		l.backend(http.MethodPost, "/revoke_invitations", "", nil)
		l.revoke()
		return
	}

	l.note("%s revokes the links", host.name)
	var renewed struct{ HostInvitation string }
	status, text := l.request(http.MethodPost, "/call/revoke_invitations", host.credentials(), &renewed)
	if status != http.StatusCreated {
		l.t.Fatalf("the revocation gets %d %s", status, text)
	}

	l.revoke()
	link := *host.link
	link.text, link.edition = renewed.HostInvitation, l.edition
	host.link = &link
}

func (l *meetingsLab) endMeeting() {
	l.note("meeting %d ends", l.meeting)
	waiting := l.showMeeting().Waiting
	l.asHost("/end")
	for _, p := range l.end() {
		l.expel(p)
	}
	l.recordsFor = 0

	time.Sleep(settleTime)
	if components := l.showRoom().Components; len(components) > 0 {
		l.t.Fatalf("the next meeting has the components %v", components)
	}

	l.checkNextHost()

	after := l.showMeeting().Waiting
	for _, e := range waiting {
		p := l.attendeeOf(e)
		stillAsks := p != nil && (p.parked || surelyWithin(p.asked, time.Minute))
		if stillAsks && !slices.Contains(after, e) {
			l.t.Fatalf("%s no longer waits", p.name)
		}
	}
}

func (l *meetingsLab) recreateRoom() {
	l.note("the room is deleted, and created again")
	l.backend(http.MethodDelete, "", "", nil)
	for _, p := range l.recreate() {
		l.expel(p)
	}
	l.recordsFor = 0

	time.Sleep(settleTime)
	l.createRoom(mainRoom)
}

func (l *meetingsLab) record() bool {
	if l.recordsFor > 0 || len(l.recordings) == 2 {
		return false
	}

	l.note("a host starts recording %d", len(l.recordings))
	l.startStudio()
	l.asHost("/recording/start")
	began := time.Now()
	time.Sleep(settleTime)

	components := l.showRoom().Components
	if len(components) != 1 {
		l.t.Fatalf("the room has the components %v", components)
	}
	l.recordings, l.recordsFor = append(l.recordings, modelRecording{components[0].ID, began, l.life, l.meeting}), 1+l.random.IntN(4)
	return true
}

func (l *meetingsLab) stopRecording() {
	if l.recordsFor > 0 {
		l.note("a host stops the recording")
		l.asHost("/recording/stop")
		l.recordsFor = 0
	}
}

func (l *meetingsLab) startStudio() {
	if l.studio.client == nil {
		l.visit(l.studio)
		l.studio.client.send("")
		time.Sleep(settleTime)
	}
}

// quieten ends the connections with media, which cost too much for a long time.
func (l *meetingsLab) quieten() {
	l.stopRecording()
	for _, p := range l.people {
		if p.client != nil && (p.client.way.publishes() || p.client.way == byWHEP) {
			l.hangUp(p)
		}
	}

	for _, c := range l.expelled {
		c.drop()
	}
	l.expelled = nil
}

// hangUpPhones precedes a stop, which would wait for their responses, and a time in which a call without audio ends.
func (l *meetingsLab) hangUpPhones() {
	for _, p := range l.people {
		if p.client != nil && p.client.way == byPhone {
			l.hangUp(p)
		}
	}
	time.Sleep(settleTime)
}

// wait passes most long times while the nodes are stopped, because their timers and heartbeats cost too much.
func (l *meetingsLab) wait() bool {
	long := pickFrom(l.random, 10*time.Second, 36*time.Second, 100*time.Second, 125*time.Second, 160*time.Second, 50*time.Minute, 61*time.Minute)
	isLong := long > 3*time.Minute
	runsLong := isLong && len(l.Nodes) == 1 && !l.hasIdled && l.random.IntN(4) == 0
	switch {
	case isLong && !runsLong && l.random.IntN(2) == 0 && l.mayRestart():
		l.quieten()
		l.hangUpPhones()
		l.restartAll(syscall.SIGTERM, long)
		return true
	case !runsLong && l.idled+long > idleBudget/time.Duration(len(l.Nodes)):
		return false
	}

	l.quieten()
	if long > 10*time.Second {
		l.hangUpPhones()
	}
	if !runsLong {
		l.idled += long
	} else {
		l.hasIdled = true
		for _, p := range l.people {
			if p.client != nil {
				l.loseConnection(p)
			}
		}
	}

	l.idle(long)
	return true
}

func (l *meetingsLab) idle(long time.Duration) {
	for _, p := range l.people {
		if p.isConnected() && p.client.way == byLiveKit {
			l.loseConnection(p)
		}
	}
	l.note("%s pass", long)
	testkit.Idle(long)
}

// mayRestart counts a restart.
func (l *meetingsLab) mayRestart() bool {
	l.restarts++
	return l.restarts <= restartBudget/len(l.Nodes)
}

func (l *meetingsLab) restart() bool {
	if !l.mayRestart() {
		return false
	}

	l.quieten()
	l.hangUpPhones()

	signal := pickFrom(l.random, syscall.SIGTERM, syscall.SIGKILL)
	if len(l.Nodes) > 1 && l.random.IntN(3) > 0 {
		l.restartOne(l.anyNode(), signal)
	} else {
		l.restartAll(signal, pickFrom(l.random, 0, 0, 5*time.Minute, 2*time.Hour, 3*24*time.Hour, 40*24*time.Hour))
	}
	return true
}

func (l *meetingsLab) stop(signal syscall.Signal, nodes ...*spanlab.Node) {
	for _, n := range nodes {
		if signal == syscall.SIGKILL {
			n.Kill(l.t)
		} else {
			n.Signal(l.t, signal)
		}
	}
	for _, n := range nodes {
		n.WaitExit(l.t, time.Minute)
	}
}

// restartAll expects the connections that it cuts to count from the start.
func (l *meetingsLab) restartAll(signal syscall.Signal, downtime time.Duration) {
	l.note("all nodes get %s, and start after %s", strings.ToUpper(signal.String()), downtime)
	time.Sleep(settleTime)
	stopped := time.Now()
	l.stop(signal, l.Nodes...)
	testkit.Idle(downtime)

	started := time.Now()
	for _, n := range l.Nodes {
		n.Launch()
	}
	for _, n := range l.Nodes {
		n.WaitUp(l.t)
	}
	l.awaitReady(l.Nodes...)
	l.afterRestart(stopped, started)
}

// restartOne moves the room or some of its peers to other nodes.
func (l *meetingsLab) restartOne(n *spanlab.Node, signal syscall.Signal) {
	l.note("%s gets %s, and starts again", n.Name, strings.ToUpper(signal.String()))
	stopped := time.Now()
	l.stop(signal, n)
	time.Sleep(pickFrom(l.random, 0, 8*time.Second))
	l.launch(n)
	l.afterRestart(stopped, stopped)
}

// afterRestart drops the clients that a node has asked to move, because they cannot follow.
func (l *meetingsLab) afterRestart(stopped, cutAt time.Time) {
	if l.mode == "spanning" {
		l.WaitTrunks(spanlab.Limit)
	}

	for _, p := range l.people {
		if stopped.Sub(p.leftBy) < invitedTime || stopped.Sub(p.restored) < invitedTime {
			p.restored = time.Now()
		}

		switch {
		case p.client != nil:
			by := time.Now()
			if len(l.Nodes) > 1 {
				by = by.Add(resumeSlack)
			}
			p.client.drop()
			l.checkProbes(p.client)
			l.disconnect(p, cutAt, by)
			p.cut = true
		case p.leftBy.After(stopped), p.lost && stopped.Sub(p.leftBy) < resumeSlack, p.cut && stopped.Sub(p.leftBy) < passTime: // the server may have counted it as connected
			p.leftBy, p.cut = time.Now().Add(resumeSlack), true
		}
	}
	time.Sleep(settleTime)
}
