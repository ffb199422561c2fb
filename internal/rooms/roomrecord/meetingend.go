package roomrecord

import (
	"math"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// ending has the edits that end a meeting or its invitations.
type ending struct{ *Edit }

// endMeeting ends what was given for the present meeting: connections that can listen, passes, and the hosts' mutes.
func (e ending) endMeeting(change admit.Meeting) {
	var changed []Peer
	for _, found := range e.sorted() {
		if p, differs := e.afterMeeting(found); differs {
			changed = append(changed, p)
		}
	}

	e.Clock.Witness(change.LastEnd()) // so that all later writes are of the next meeting
	e.commitMeeting(change, changed...)
}

// afterMeeting is a peer at the end of its meeting. The passes of those who are away need no write; see inMeeting.
func (e ending) afterMeeting(found *PeerState) (p Peer, differs bool) {
	p = found.Peer
	wasMuted := p.liftHostMutes(math.MaxInt64)
	if p.Keyed && p.Connected() && p.Presence.onlyPublishes() {
		return voided(e.Edit, p), true
	}

	// A removal would revoke the stream key, a peer token that is not in use, or the token with which a guest waits.
	waits := p.is(roleWaiting) || (!p.Connected() && e.meeting.State.Waits(p.ID, e.Now.UnixMicro()))
	stays := p.Keyed || waits || (!p.Connected() && !p.Invited && !p.Signed)
	switch {
	case p.Visible() && !stays:
		p.Removed = write(e.Edit, &Removal{Ended: true, Reason: admit.MeetingEnded, At: e.Now.UnixMilli()})
	case p.Connected():
		p.Presence = Presence{Generation: e.Stamp(), Seat: p.Presence.Seat, Metadata: p.Presence.Metadata, Reason: room.Removed}
		p.DisconnectedAt = e.Now.UnixMilli()
		p = voided(e.Edit, p)
	case !p.canReturn(): // an earlier end has removed it, and a host keeps that meeting's recordings
		return p, wasMuted
	case p.Pass.Value.Moved:
		p = voided(e.Edit, p)
	case found.awaitsReconnect(): // the disks may have it as connected, so a further start would date its absence later
		p.DisconnectedAt = found.leftAt()
	default:
		return p, wasMuted
	}
	return p, true
}

// timeOutMeeting ends a meeting whose participants have gone. It precedes every entry and request, and disconnects no peer.
func (e ending) timeOutMeeting() {
	change := e.meeting.State.TimeOut(attendance{e.Record}.vacancy(), e.Now) // not the ExpiryTime, because the first guest after a long stop decides
	if change.IsZero() {
		return
	}

	var changed []Peer
	for _, found := range e.sorted() {
		p := found.Peer
		mayBeCutOff := p.Presence.Doubts%2 == 1 // then its meeting continues beyond a network partition
		if !mayBeCutOff && p.liftHostMutes(math.MaxInt64) {
			changed = append(changed, p)
		}
	}

	e.Clock.Witness(change.LastEnd())
	e.commitMeeting(change, changed...)
}

// reach lifts the hosts' mutes of a peer that reconnects, if the end of its meeting has spared or missed it. It takes nil.
func (e ending) reach(found *PeerState) {
	if found == nil || e.Passes().inMeeting(found) {
		return
	}

	if p := found.Peer; p.liftHostMutes(e.meeting.State.LastEnd()) {
		e.commit(e.Header, p)
	}
}

// onlyPublishes reports whether a connection is an encoder's. A player has no tracks.
func (p Presence) onlyPublishes() bool {
	return len(p.Tracks) > 0 && (p.Signaling == room.SignalingHTTP || p.Hosted)
}

// endMissedMeeting removes those who were connected to a node that the end of their meeting did not know of.
func (e ending) endMissedMeeting() {
	if e.meeting.State.LastRequestedEnd() == 0 {
		return
	}

	var changed []Peer
	for _, found := range e.index.connected {
		if !found.Keyed && !e.Passes().inMeeting(found) {
			p, _ := e.afterMeeting(found)
			changed = append(changed, p)
		}
	}
	if changed != nil {
		e.commit(e.Header, changed...)
	}
}

// revokeInvitations spares only the guests and hosts who are connected, because their tokens would replace the link.
func (e ending) revokeInvitations(change admit.Meeting) {
	if change.Edition() == e.meeting.State.Edition() { // the command is repeated
		return
	}

	var guests []Peer
	change.Visitors = map[string]admit.Visitor{}
	for _, found := range e.sorted() {
		p := found.Peer
		switch {
		case !p.isGuest() || p.Keyed:
			e.spareVisitor(&change, p.ID)
			continue
		case p.Connected(), p.Visible() && found.awaitsReconnect():
			e.assign(&p, roleRevoked, true)
		case p.Visible():
			p.Removed = write(e.Edit, &Removal{At: e.Now.UnixMilli()})
		case e.Passes().awayUntil(found).IsZero():
			continue
		default:
			p = voided(e.Edit, p)
		}
		guests = append(guests, p)
	}
	e.commitMeeting(change, guests...)
}

// spareVisitor keeps the place or the admission of a peer that has no link. The meeting takes each visitor without
// an identity for a guest, and so voids what is older than the revocation.
func (e ending) spareVisitor(revocation *admit.Meeting, peer string) {
	if m := e.meeting.State; m.Knows(peer, e.Now.UnixMicro()) {
		v := m.Visitors[peer]
		v.At = max(v.At, revocation.Edition())
		revocation.Visitors[peer] = v
	}
}
