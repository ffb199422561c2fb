package mixed

// The part of the model of TestRandomMeetingsInOneRoom that follows who has been in the meeting: when that
// ends by itself, and who has been overtaken.

import (
	"net/http"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	vacantTime = time.Hour
	movedTime  = 24 * time.Hour
	// stepSlack is longer than any step that lets no time pass on purpose.
	stepSlack = 90 * time.Second
)

// bounds are those of a time at the server. A zero one says that it may never have happened.
type bounds struct{ from, by time.Time }

func (m *bounds) extend(from, by time.Time) {
	if from.After(m.from) {
		m.from = from
	}
	if by.After(m.by) {
		m.by = by
	}
}

// attendance has the latest times of the present meeting.
type attendance struct {
	person, host, newcomer bounds
	lastEnd                int64 // as the server has shown it; -1: it is not known yet
}

func (m *meetingModel) beginMeeting() {
	m.meeting, m.mutedAll, m.attendance = m.meeting+1, false, attendance{lastEnd: -1}
	for _, p := range m.people {
		p.attends, p.byHosts = false, notMuted
		if p.isInvited() { // the room may forget a guest of an earlier meeting
			p.hush.doubt()
		}
	}
}

func (p *attendee) endDecisions() {
	if !p.admitted.IsZero() || !p.denied.IsZero() {
		p.asked, p.admitted, p.denied = time.Time{}, time.Time{}, time.Time{}
	}
}

// observe takes over the times of the attendees, which their next visits replace.
func (m *meetingModel) observe() {
	for _, p := range m.people {
		seen := bounds{p.leftFrom, p.leftBy}
		switch {
		case !p.attends || p.isKeyed():
			continue
		case p.isConnected():
			seen = bounds{time.Now(), time.Now()}
		case !p.movedAt.IsZero():
			until := time.UnixMilli(min(time.Now().UnixMilli(), p.movedAt.Add(movedTime).UnixMilli()))
			seen = bounds{until.Add(-stepSlack), until.Add(stepSlack)}
		}

		seen.extend(time.Time{}, p.lingersUntil)
		m.person.extend(seen.from, seen.by)
		if p.kind == invitedHost {
			m.host.extend(seen.from, seen.by)
		}
	}
}

// noteEntry precedes the change of an attendee's tenure.
func (m *meetingModel) noteEntry(p *attendee) {
	if p.exempt || p.kind == invitedHost {
		return
	}

	has, isAdmitted := p.passes(), perhapsWithin(p.admitted, returnTime)
	mayBeBack := !p.movedAt.IsZero() || p.hasPublished || p.mayBeConnected()
	switch {
	case (has == noPass || p.unused) && !mayBeBack:
		m.newcomer.extend(time.Now().Add(-stepSlack/10), time.Now())
	case has&noPass != 0, p.unused, isAdmitted:
		m.newcomer.extend(time.Time{}, time.Now())
	}
}

// forLapsed is for the holder of a lapsed pass at a lock or a waiting room.
func (m *meetingModel) forLapsed(p *attendee) (set outcomes) {
	m.observe()
	isOvertaken := m.newcomer.from.After(p.leftBy) || m.host.from.After(p.leftBy.Add(passTime+clockSlack))
	mayBeOvertaken := m.newcomer.by.After(p.leftFrom.Add(-clockSlack)) || m.host.by.After(p.leftFrom.Add(passTime-clockSlack))
	if !isOvertaken {
		set = getsIn
	}

	switch isWaiting := m.waitingRoom && perhapsWithin(p.asked, returnTime); {
	case !mayBeOvertaken:
		return set
	case !m.locked || !m.host.from.IsZero():
		return set | mustWait
	case isWaiting || !m.host.by.IsZero():
		return set | mustWait | isRefused
	}
	return set | isRefused
}

// timeOut is the end that disconnects no client. It was due no earlier than a time.
func (m *meetingModel) timeOut(due time.Time) {
	for _, p := range m.people {
		p.endDecisions()
		p.mayDownload = false

		switch isExpected := p.unused && !p.byHost; {
		case isExpected, p.isConnected():
		case p.isKeyed() && p.leftBy.After(due.Add(-clockSlack)):
			p.doubtful = true
		default:
			p.void()
		}
	}

	m.beginMeeting()
	for _, p := range m.people {
		p.letInto[m.meeting] = p.isKeyed() && (p.mayBeConnected() || p.holds)
	}
}

func (l *meetingsLab) shownEnd() int64 {
	var info struct{ LastEnd int64 }
	link := admissionLab{t: l.t, room: mainRoom, owner: l.Nodes[0]}.linkWith(`{}`)
	l.Nodes[len(l.Nodes)-1].Request(http.MethodPost, "/call/info", link, &info)
	return info.LastEnd
}

// followTimeout compares the end that the call page gets with the model's, and waits for one that is near.
func (l *meetingsLab) followTimeout() {
	l.observe()
	from, by := l.person.from.Add(vacantTime), l.person.by.Add(vacantTime+clockSlack)
	for _, due := range []time.Time{from, by} {
		if left := time.Until(due); left > -resumeSlack && left < stepSlack && time.Until(by) > 0 {
			l.quieten()
			l.hangUpPhones()
			testkit.Idle(left + resumeSlack)
		}
	}

	shown := l.shownEnd()
	hasEnded := l.lastEnd >= 0 && shown != l.lastEnd
	isDue := !l.person.from.IsZero() && time.Now().After(by)
	mayBeDue := !l.person.by.IsZero() && time.Now().After(from.Add(-clockSlack))
	if (hasEnded && !mayBeDue) || (!hasEnded && isDue) {
		l.t.Fatalf("the meeting has ended: %t; its last person left from %s to %s ago", hasEnded, time.Since(l.person.from), time.Since(l.person.by))
	}

	if l.lastEnd = shown; hasEnded {
		l.note("meeting %d has ended by itself", l.meeting)
		l.timeOut(from)
		l.lastEnd = shown
	}
}

// datedLink says which recordings a link lists that is made now.
func (l *meetingsLab) datedLink(text string, until time.Time) *meetingLink {
	l.observe()
	link := &meetingLink{text: text, until: until, life: l.life, edition: l.edition, meeting: l.meeting, made: time.Now()}
	link.isForLater, link.mayBeForLater = !perhapsWithin(l.person.by, passTime) && l.recordsFor == 0, !surelyWithin(l.person.from, passTime)
	return link
}

// actExtra reports whether it has taken a step.
func (l *meetingsLab) actExtra() bool {
	if l.extra == nil {
		return false
	}

	with := func(do func(*attendee), matches func(*attendee) bool) bool {
		p := l.someone(func(p *attendee) bool { return p != l.studio && p.isConnected() && matches(p) })
		if p != nil {
			do(p)
		}
		return p != nil
	}
	switch lot := l.extra.IntN(100); {
	case lot < 3:
		return l.letItEmpty()
	case lot < 8:
		return l.nextAppointment()
	case lot < 11:
		return with(l.reload, func(p *attendee) bool { return p.kind == invitedHost })
	case lot < 14:
		return with(l.fallSilent, func(p *attendee) bool { return p.client.silence != nil })
	case lot < 20:
		return with(l.mute, func(*attendee) bool { return true })
	case lot < 21:
		l.unmuteEveryone()
		return true
	}
	return false
}

// letItEmpty has everybody leave without an end, for about an hour or for weeks.
func (l *meetingsLab) letItEmpty() bool {
	if !l.mayRestart() {
		return false
	}

	l.quieten()
	for _, p := range l.people {
		if p.client != nil && !p.isKeyed() {
			l.hangUp(p)
		}
	}
	l.hangUpPhones()
	testkit.Idle(resumeSlack + clockSlack) // or the stop may count as the cause of a loss
	l.observe()
	l.restartAll(pickFrom(l.extra, syscall.SIGTERM, syscall.SIGKILL), pickFrom(l.extra, 55*time.Minute, 70*time.Minute, 7*24*time.Hour, 21*24*time.Hour))
	return true
}

// nextAppointment lets someone's pass lapse behind a lock or a waiting room, and has it return, perhaps after another.
func (l *meetingsLab) nextAppointment() bool {
	const absence = passTime + 5*time.Second
	isPatient := func(p *attendee) bool {
		return !p.exempt && p.kind != invitedHost && p.kind != restCamera && p.kind != keyedEncoder
	}
	first := l.someone(func(p *attendee) bool { return isPatient(p) && p.isConnected() })
	if first == nil || l.idled+absence > 2*idleBudget/time.Duration(len(l.Nodes)) {
		return false
	}

	l.hangUp(first)
	if host := l.someone(func(p *attendee) bool { return p.kind == invitedHost && p.isConnected() }); host != nil && l.extra.IntN(2) == 0 {
		l.hangUp(host)
	}
	l.idled += absence
	l.quieten()
	l.hangUpPhones()
	l.idle(absence)

	if next := l.someone(func(p *attendee) bool { return isPatient(p) && p != first && p.client == nil }); next != nil && l.extra.IntN(2) == 0 {
		l.visit(next)
		time.Sleep(settleTime)
	}
	if !l.locked && !l.waitingRoom {
		l.locked = true
		l.backend(http.MethodPatch, "/meeting", `{"locked":true}`, nil)
		time.Sleep(settleTime)
	}
	l.visit(first)
	return true
}

// silentTime covers the server's pings, of which it must first have seen a response.
const silentTime = 25 * time.Second

// fallSilent leaves the connection open.
func (l *meetingsLab) fallSilent(p *attendee) {
	if young := 10*time.Second - time.Since(p.client.since); young > 0 {
		l.quieten()
		l.hangUpPhones()
		l.idle(young)
	}

	l.note("%s falls silent", p.name)
	p.client.silence()
	l.checkProbes(p.client)
	l.disconnect(p, time.Now().Add(-silentTime), time.Now().Add(silentTime+p.client.noticedIn))
	p.lost = true
}
