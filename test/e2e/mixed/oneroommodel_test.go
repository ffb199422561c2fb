package mixed

// The model of TestRandomMeetingsInOneRoom: who may enter, and who may get a recording. It shares no code
// and no constant with the product.

import (
	"fmt"
	"strings"
	"time"
)

const (
	passTime   = 2 * time.Minute
	returnTime = time.Hour
	tokenTime  = 24 * time.Hour
	// clockSlack covers the duration of a request.
	clockSlack = time.Second
)

// outcomes is a set, because the test knows only roughly when the server notices a lost connection.
type outcomes uint8

const (
	getsIn outcomes = 1 << iota
	mustWait
	isRefused
)

func (o outcomes) String() string { return nameBits(uint8(o), "enters", "waits", "is refused") }

// passes is a set for the same reason.
type passes uint8

const (
	validPass passes = 1 << iota
	lapsedPass
	noPass
)

func (p passes) String() string { return nameBits(uint8(p), "valid", "lapsed", "none") }

func nameBits(set uint8, names ...string) string {
	var have []string
	for i, name := range names {
		if set&(1<<i) != 0 {
			have = append(have, name)
		}
	}
	return strings.Join(have, " or ")
}

type attendeeKind string

const (
	invitedHost  attendeeKind = "host"
	invitedGuest attendeeKind = "guest"
	tokenUser    attendeeKind = "user"    // with join tokens
	liveKitUser  attendeeKind = "livekit" // with LiveKit's tokens
	phoneCaller  attendeeKind = "phone"
	restMember   attendeeKind = "member"
	restCamera   attendeeKind = "camera"  // may not subscribe, and publishes with its peer token
	keyedEncoder attendeeKind = "encoder" // its stream key only publishes
	keyedPlayer  attendeeKind = "player"  // its stream key also plays
)

// meetingLink is an invitation.
type meetingLink struct {
	text                   string
	until                  time.Time
	life, edition, meeting int
	made                   time.Time
	// It was made for an empty room, and so lists only later recordings.
	isForLater, mayBeForLater bool
}

// attendee is one user or device, through all meetings and lives of the room.
type attendee struct {
	name   string
	kind   attendeeKind
	exempt bool

	// What it has been given, in one life of the room.
	life           int
	id, token, key string
	issued         time.Time
	link           *meetingLink

	client    *meetingClient // in the room, or in the side room; nil: none
	letInto   map[int]bool   // by meeting
	sideUntil time.Time      // the side room may take it for connected
	// The server may keep its last connection until lingersUntil.
	lastWay      entryWay
	lingersUntil time.Time
	lastIn       int  // the last of those meetings
	attends      bool // it has connected in the present meeting

	tenure
	hush
}

// tenure is what the room remembers of an attendee.
type tenure struct {
	holds   bool // it has got a pass in this meeting, and nothing has voided that
	present bool // a connection, or a move to the side room, keeps the pass
	unused  bool
	byHost  bool // its unused pass is from a host's admission
	// The server may not count its next connection as a newcomer's, because it has begun as an encoder.
	hasPublished bool
	doubtful     bool // the pass may be void
	revoked      bool // its link was revoked during its call
	moved        bool
	movedAt      time.Time // zero once it is back, or the meeting has ended
	// The server has noticed the end of its connection between these times.
	leftFrom, leftBy time.Time
	// restored is the last start that may have found its peer, whose timeout then begins again.
	restored time.Time

	parked                  bool // the backend has added it to the waiting room
	gone, mayBeGone         bool // the backend's peer is removed
	asked, admitted, denied time.Time
	mayDownload             bool // it is a host that had a pass at the end of its meeting
	lost                    bool // its last connection has ended silently, which a stop soon after may have caused
	cut                     bool // a stop of the room's node has ended its last connection
}

func (t tenure) String() string {
	ago := func(at time.Time) string {
		if at.IsZero() {
			return "never"
		}
		return time.Since(at).String() + " ago"
	}
	return fmt.Sprintf("holds: %t, doubtful: %t, revoked: %t, gone: %t; left from %s to %s; asked %s, admitted %s, denied %s",
		t.holds, t.doubtful, t.revoked, t.gone, ago(t.leftFrom), ago(t.leftBy), ago(t.asked), ago(t.admitted), ago(t.denied))
}

func (p *attendee) isInvited() bool { return p.kind == invitedHost || p.kind == invitedGuest }
func (p *attendee) isKeyed() bool   { return p.kind == keyedEncoder || p.kind == keyedPlayer }
func (p *attendee) isAdded() bool   { return p.isKeyed() || p.kind == restMember || p.kind == restCamera }

// mayBeConnected includes the time in which the server keeps a lost connection for a resume.
func (p *attendee) mayBeConnected() bool {
	return p.isConnected() || time.Now().Before(p.leftBy) || time.Now().Before(p.lingersUntil)
}

func (p *attendee) isConnected() bool { return p.client != nil && !p.moved }

func surelyWithin(since time.Time, limit time.Duration) bool {
	return time.Since(since) < limit-clockSlack
}
func perhapsWithin(since time.Time, limit time.Duration) bool {
	return time.Since(since) < limit+clockSlack
}

func (p *attendee) passes() (set passes) {
	if !p.holds {
		return noPass
	}
	if p.doubtful {
		set = noPass
	}
	if p.present || p.unused {
		return set | validPass
	}

	limit := returnTime
	if p.revoked {
		limit = passTime
	}
	if perhapsWithin(p.leftBy, passTime) {
		set |= validPass
	}
	if !p.revoked && !surelyWithin(p.leftFrom, passTime) && perhapsWithin(p.leftBy, limit) {
		set |= lapsedPass
	}
	if !surelyWithin(p.leftFrom, limit) {
		set |= noPass
	}
	return set
}

// void ends the pass with its hour, and any admission.
func (p *attendee) void() {
	p.holds, p.present, p.unused, p.doubtful = false, false, false, false
	p.admitted, p.movedAt = time.Time{}, time.Time{}
}

// modelRecording is one that a host has started.
type modelRecording struct {
	id            string
	began         time.Time
	life, meeting int
}

// meetingModel numbers its meetings through all lives.
type meetingModel struct {
	life, meeting, edition int
	locked, waitingRoom    bool
	people                 []*attendee
	recordings             []modelRecording
	mutedAll               bool
	attendance
}

func (m *meetingModel) isCurrent(link *meetingLink) bool {
	return link.life == m.life && link.edition == m.edition
}
func (m *meetingModel) isValid(link *meetingLink) bool {
	return m.isCurrent(link) && time.Now().Before(link.until)
}

// forNewcomer is for someone whom the room does not know.
func (m *meetingModel) forNewcomer(exempt bool) outcomes {
	switch {
	case exempt:
		return getsIn
	case m.locked:
		return isRefused
	case m.waitingRoom:
		return mustWait
	}
	return getsIn
}

func (m *meetingModel) forLink(p *attendee, link *meetingLink) outcomes {
	if !m.isValid(link) {
		return isRefused
	}
	return m.forNewcomer(p.kind == invitedHost)
}

// forReturn is for a connection that can listen, with what an attendee has been given.
func (m *meetingModel) forReturn(p *attendee) (set outcomes) {
	switch {
	case p.life != m.life, p.gone:
		return isRefused
	case p.parked:
		return mustWait
	case p.mayBeGone, p.isInvited() && !surelyWithin(p.issued, tokenTime):
		set = isRefused
	}

	isRestricted := (m.locked || m.waitingRoom) && !p.exempt && p.kind != invitedHost
	switch {
	case surelyWithin(p.admitted, returnTime):
		return set | getsIn
	case perhapsWithin(p.admitted, returnTime):
		set |= getsIn
	case isRestricted && surelyWithin(p.denied, returnTime):
		return isRefused
	case isRestricted && perhapsWithin(p.denied, returnTime):
		set |= isRefused
	}

	has := p.passes()
	if has&validPass != 0 || (has&lapsedPass != 0 && !isRestricted) {
		set |= getsIn
	}
	if has&lapsedPass != 0 && isRestricted {
		set |= m.forLapsed(p)
	}
	if has&noPass != 0 {
		set |= m.withoutPass(p)
	}
	return set
}

// invitedTime is how long an invited peer exists without a connection.
const invitedTime = 30 * time.Second

func (m *meetingModel) withoutPass(p *attendee) outcomes {
	set := m.forNewcomer(p.exempt || p.kind == invitedHost)
	hasAsked := perhapsWithin(p.asked, returnTime)
	if hasAsked && m.locked && m.waitingRoom { // a lock does not empty the waiting room
		set |= mustWait
	}
	if !p.isInvited() {
		return set
	}

	// The call page opens its link again if its token is refused. An expiry is no decision against someone who is waiting.
	hasJustLeft := p.lastIn == m.meeting && (perhapsWithin(p.leftBy, passTime) || perhapsWithin(p.restored, invitedTime))
	isArriving := perhapsWithin(p.issued, invitedTime) // for so long a new token stands for its link
	if m.isValid(p.link) || (m.isCurrent(p.link) && (hasAsked || hasJustLeft || isArriving)) {
		return set | isRefused
	}
	return isRefused
}

// forPublisher is for WHIP with a stream key, or by a peer that may not subscribe.
func (m *meetingModel) forPublisher(p *attendee) outcomes {
	switch {
	case p.life != m.life, p.gone:
		return isRefused
	case p.parked:
		return mustWait
	case p.mayBeGone:
		return getsIn | isRefused
	}
	return getsIn
}

func (m *meetingModel) enter(p *attendee) {
	m.noteEntry(p)
	m.muteNewcomer(p)
	p.tenure = tenure{holds: true, present: true, revoked: p.revoked}
	p.letInto[m.meeting], p.lastIn = true, m.meeting
}

// publish keeps a valid pass, but gives none. The rest of the hour is for a return to listen, so it may end here.
func (m *meetingModel) publish(p *attendee) {
	has := p.passes()
	p.hasPublished = true
	p.present, p.unused, p.doubtful, p.mayBeGone = has&validPass != 0, false, has != validPass, false
}

// disconnect takes the latest time at which the server notices.
func (m *meetingModel) disconnect(p *attendee, from, by time.Time) {
	if p.moved { // the room does not see the connection in the side room
		from, p.sideUntil = p.movedAt, by
	}

	if p.present || !p.holds {
		p.leftFrom, p.leftBy = from, by
	}
	if !p.moved {
		p.lastWay, p.lingersUntil = p.client.way, by
	}
	p.client, p.present, p.moved = nil, false, false
}

func (m *meetingModel) admit(p *attendee, byHost bool) {
	m.newcomer.extend(time.Now().Add(-clockSlack), time.Now())
	if p.parked {
		p.tenure = tenure{holds: true, unused: true, byHost: byHost}
		return
	}
	p.admitted, p.asked, p.denied = time.Now(), time.Now(), time.Time{}
}

func (m *meetingModel) deny(p *attendee) {
	if p.parked {
		m.remove(p)
		return
	}
	p.denied, p.asked = time.Now(), time.Now()
}

func (m *meetingModel) remove(p *attendee) {
	p.hush.doubt() // the removal of a visitor leaves those of its former peer
	p.void()
	p.gone, p.parked, p.lastIn, p.mayDownload = p.isAdded(), false, 0, false
}

// leave is the button "Leave". A host needs no pass, and may keep its session.
func (m *meetingModel) leave(p *attendee) {
	if p.kind == invitedHost && !p.revoked {
		p.doubtful = true
		return
	}
	p.void()
}

func (m *meetingModel) revoke() {
	m.edition++
	for _, p := range m.people {
		if !p.isInvited() {
			continue
		}

		p.asked, p.admitted, p.mayDownload = time.Time{}, time.Time{}, false
		switch {
		case p.isConnected():
			p.revoked = true
		case p.mayBeConnected(), p.cut && perhapsWithin(p.leftBy, passTime): // it has had no time to reconnect
			p.revoked, p.doubtful = true, true
		default:
			p.void()
		}
	}
}

// end returns those whose connections end with the meeting.
func (m *meetingModel) end() (ended []*attendee) {
	for _, p := range m.people {
		if p.kind == invitedHost && p.lastIn == m.meeting {
			p.mayDownload = p.passes() != noPass
		}
		if p.isAdded() && !p.isKeyed() {
			p.gone, p.mayBeGone = p.gone || p.isConnected(), p.mayBeGone || p.mayBeConnected()
		}
		if p.isConnected() && (!p.isKeyed() || !p.client.way.publishes()) {
			ended = append(ended, p)
		}

		p.endDecisions()
		p.void()
	}

	m.beginMeeting()
	return ended
}

// recreate returns those whose connections end with the room.
func (m *meetingModel) recreate() (ended []*attendee) {
	for _, p := range m.people {
		if p.isConnected() {
			ended = append(ended, p)
		}
		p.tenure, p.hush = tenure{moved: p.moved}, hush{}
	}

	m.life, m.locked, m.waitingRoom = m.life+1, false, false
	m.beginMeeting()
	return ended
}

// hostsNow reports whether a host's link and token may, and must, have the tools of the present meeting.
func (m *meetingModel) hostsNow(p *attendee) (may, must bool) {
	if m.isValid(p.link) {
		return true, true
	}

	has := p.passes()
	return has != noPass, has&noPass == 0 && surelyWithin(p.issued, tokenTime)
}

// getsRecording reports whether a host's link and token may, and must, get a recording.
func (m *meetingModel) getsRecording(p *attendee, r modelRecording) (may, must bool) {
	isEarlier := r.began.Before(p.link.made)
	if r.life != m.life || p.link.life != m.life || r.meeting < p.link.meeting || (isEarlier && p.link.isForLater) {
		return false, false
	}

	may, must = m.getsAsHost(p, r)
	return may, must && (!isEarlier || !p.link.mayBeForLater)
}

func (m *meetingModel) getsAsHost(p *attendee, r modelRecording) (may, must bool) {
	may, must = m.hostsNow(p)
	if may || !p.mayDownload || r.meeting > p.lastIn {
		return may, must
	}

	may = perhapsWithin(p.leftBy, returnTime) && r.began.Before(p.leftBy)
	isSure := m.isCurrent(p.link) && surelyWithin(p.issued, tokenTime)
	return may, may && isSure && surelyWithin(p.leftFrom, returnTime) && r.began.Before(p.leftFrom)
}
