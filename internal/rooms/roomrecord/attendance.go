package roomrecord

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

// A meeting keeps traces of those who have been in it, because their records may go sooner than it ends. So neither
// its end nor a pass depends on who happens to be connected.

// liveKitIngress matches the peer of an encoder whose stream key belongs to an ingress.
const liveKitIngress = livekit.KindAttribute + "=ingress"

// isPerson reports whether a peer keeps its meeting from ending.
func (p *Peer) isPerson() bool {
	id := p.Identity.Value
	isAgent := id.Agent || roomattr.Matches(livekit.Auxiliary, id)
	hasStreamKey := p.Keyed || roomattr.Matches(liveKitIngress, id)
	return !isAgent && !hasStreamKey
}

// attendance reads from a room when its participants were last there. Its times are in Unix milliseconds.
type attendance struct{ *Record }

// cutAt is the start of this node if a stop has cut a peer for which a trace stands, or 0. Only this node's disk
// may say so, and it may be old. So it counts only until the room's owner has had time to leave its own trace.
func (s attendance) cutAt(standsFor func(*Peer) bool) int64 {
	counts := func(p *PeerState) bool { return s.Passes().inMeeting(p) && standsFor(&p.Peer) }
	if s.Passes().HasCutPeers() && slices.ContainsFunc(s.index.cut, counts) {
		return s.restoredAt.UnixMilli()
	}
	return 0
}

// cutTraces is the change for those whom a stop has cut. They count as connected until the start.
func (s attendance) cutTraces(now time.Time) (change admit.Meeting) {
	change = s.meeting.State.Leave(change, admit.LastPerson, s.cutAt((*Peer).isPerson), now)
	return s.meeting.State.Leave(change, admit.LastHost, s.cutAt((*Peer).isHost), now)
}

// hostSeenAt is 0 if the present meeting has had no host.
func (s attendance) hostSeenAt(now time.Time) int64 {
	if s.index.hosts > 0 {
		return now.UnixMilli()
	}
	return max(s.meeting.State.When(admit.LastHost), s.cutAt((*Peer).isHost))
}

// movedUntil is how long anyone may be moved back, or 0.
func (s attendance) movedUntil() (until int64) {
	for _, p := range s.index.movedOut {
		if s.Passes().hasMovedOut(p) && p.isPerson() {
			until = max(until, p.Pass.Value.Since+longAbsence.Milliseconds())
		}
	}
	return until
}

func (s attendance) vacancy() admit.Vacancy {
	if s.index.persons > 0 {
		return admit.Vacancy{}
	}
	return admit.Vacancy{Vacant: true, Since: max(s.meeting.State.When(admit.LastPerson), s.cutAt((*Peer).isPerson), s.movedUntil())}
}

// departure is a peer that has changed, and is not connected.
type departure struct {
	*PeerState
	was class
}

// appendDeparture leaves out a peer that has never been in the meeting, as most in a large room are, and one that
// has gone with its end. Another node may date that a moment later.
func appendDeparture(list []departure, p *PeerState, was class) []departure {
	hasBeenThere := p.hasConnected() || was.movedOut
	hasEnded := p.Removed.Value != nil && p.Removed.Value.Ended
	if p.Connected() || !hasBeenThere || hasEnded {
		return list
	}
	return append(list, departure{p, was})
}

// at is when the peer was last in the meeting that began at a time of the clock, or 0. A change of another node says
// so only by the records, because it may have happened long ago.
func (d departure) at(began int64, now time.Time, authored bool) int64 {
	at := d.DisconnectedAt
	hasGoneNow := d.was.connected || (d.was.movedOut && !d.class.movedOut)
	switch why := d.Removed.Value; {
	case authored && hasGoneNow:
		return now.UnixMilli()
	case authored && d.was.cut: // the owner may not have left cutTraces yet
		at = d.leftAt()
	case why != nil && d.Presence.Connected:
		at = why.At
	}

	if at*1000 <= began {
		return 0
	}
	return at
}

// traces is the change of the meeting for some departures.
func (s attendance) traces(list []departure, now time.Time, authored bool) (change admit.Meeting) {
	var person, host int64
	for _, d := range list {
		at := d.at(s.meeting.State.LastEnd(), now, authored)
		if s.index.persons == 0 && d.isPerson() {
			person = max(person, at)
		}
		if d.isHost() {
			host = max(host, at)
		}
	}

	change = s.meeting.State.Leave(change, admit.LastPerson, person, now)
	return s.meeting.State.Leave(change, admit.LastHost, host, now)
}

// isNewcomer reports whether a peer's next connection overtakes those who are away.
func (p *PeerState) isNewcomer(now time.Time) bool {
	pass := p.Pass.Value
	isReturning := pass.Renewed && now.Sub(time.UnixMilli(pass.Since)) < admit.Grace
	neverCounts := p.needsNoPass() || p.identity().Hidden
	return p.hasUnusedPass() && !isReturning && !neverCounts
}
