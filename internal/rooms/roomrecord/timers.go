package roomrecord

import (
	"log/slog"
	"math"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// overdueGrace is the most time that a timeout gets which has expired while no node ran the room's timers.
// Clients may have been unable to connect then.
const overdueGrace = 30 * time.Second

// visitorSeconds is how long a peer that only a join token has made outlasts its last connection.
const visitorSeconds = 30 * 24 * 60 * 60

// Tick removes the peers whose time is up, and reports whether that of the room is. Only the owner calls it.
func (e *Edit) Tick() (roomIsDue bool) {
	e.mergeDuplicates()
	if roomattr.OnConnect(e.attributes.values, room.Identity{}) != nil { // it may have got its timeout after its peers
		for _, p := range e.sorted() {
			e.noteOccupation(&p.Peer)
		}
	}
	ending{e}.endMissedMeeting()
	if traces := (attendance{e.Record}).cutTraces(e.Now); !traces.IsZero() {
		e.commitMeeting(traces)
	}
	StoreCutPeers(e)

	for p := range e.index.timeouts.takeDue(e.Now) {
		e.timeOut(p)
	}
	e.wakeFor(e.index.timeouts)

	e.planTimers(nil)
	seconds := e.peerlessLimit()
	if roomIsDue = e.due(e.touched, seconds); roomIsDue {
		e.log(slog.LevelInfo, "", "Removing room because it was peerless for %d seconds", *seconds)
	}
	return roomIsDue || e.outlivedInvitations()
}

// StoreCutPeers rewrites the peers that a stop has cut, once their time to reconnect is over. The disk still has
// them as connected, so each further start would renew their passes. Each node calls it for its own disk.
func StoreCutPeers(e *Edit) {
	if e.cutUntil.IsZero() {
		return
	}
	if e.Now.Before(e.cutUntil) {
		e.wake(e.cutUntil)
		return
	}

	e.cutUntil = time.Time{}
	for _, p := range e.index.away {
		if p.awaitsReconnect() {
			e.changed(p.ID)
		}
	}
}

// Purge ends a room as its timer does. A peer that is connected on another node takes that back.
func (e *Edit) Purge() {
	h := e.Header
	h.Purged = write(e, true)
	e.commit(h)
}

// Abandon purges a restored room that is not persistent. If it was not when its last node ended, and the
// disk has it only for its tombstones, it has crashed with that node. Otherwise its invitations have expired.
func (e *Edit) Abandon() {
	h := e.Header
	if h.Purged = write(e, true); e.transient {
		h.Abandoned = h.Purged.At
	}
	e.commit(h)
}

// timeOut removes a peer if its time is up.
func (e *Edit) timeOut(p *PeerState) {
	at, runs := e.awayDeadline(p)
	switch {
	case !runs:
		return
	case e.Now.Before(at):
		e.index.timeouts.set(p, at)
		return
	}

	e.log(slog.LevelInfo, p.ID, "Removing peer because it was disconnected for %d seconds", *p.awayLimit(e.Record))
	if room.AwayLimit(e.Config(), p.Invited, p.wasInCall()) == nil { // the backend has not asked for that, so its restrictions stay
		e.evict(p.Peer)
	} else {
		e.expire(p.Peer)
	}
}

// awayLimit is the timeout that runs for a peer, in seconds, or nil.
func (p *PeerState) awayLimit(s *Record) *int {
	if !p.class.away {
		return nil
	}

	seconds := room.AwayLimit(s.Config(), p.Invited, p.wasInCall())
	if seconds == nil && !p.named() {
		return new(visitorSeconds)
	}
	return seconds
}

func (e *Edit) awayDeadline(p *PeerState) (at time.Time, runs bool) {
	seconds := p.awayLimit(e.Record)
	if seconds == nil {
		return at, false
	}

	// A guest's token works while its peer exists, so the grace after a long stop must not outlast the pass.
	at = e.deadline(p.Since, *seconds)
	if end := time.UnixMilli(p.awaySince()).Add(admit.ReturnTime); p.isGuest() && p.hasConnected() && end.Before(at) {
		at = end
	}
	return at, true
}

// planTimeout follows each change of a peer that may have brought its deadline forward.
func (e *Edit) planTimeout(p *PeerState) {
	if at, runs := e.awayDeadline(p); runs {
		e.index.timeouts.set(p, at)
		e.wake(at)
	}
}

// peerlessLimit is the timeout that runs for the room, in seconds, or nil.
func (s *Record) peerlessLimit() *int {
	if !s.Visible() || s.index.occupants > 0 {
		return nil
	}

	// A token would create the room again without its lock, and a move back would find no room.
	isNeeded := s.meeting.State.Restricted() || len(s.index.movedOut) > 0
	seconds, isDefault := roomattr.PeerlessTimeout(s.attributes.values, s.Config().PeerlessPurgeTimeout)
	if isDefault && isNeeded {
		return new(int(admit.ReturnTime.Seconds()))
	}
	return seconds
}

// deadline is 68 years away at most, because much longer durations overflow.
func (e *Edit) deadline(since time.Time, seconds int) time.Time {
	timeout := time.Duration(min(seconds, math.MaxInt32)) * time.Second
	at := since.Add(timeout)
	if earlier := e.ExpiryTime(); !e.Now.Before(at) && since.Before(earlier) && earlier.Before(at) { // only the Lag makes it due
		return e.Now.Add(lagCheck)
	}
	if at.After(e.resumedAt) {
		return at
	}
	return e.resumedAt.Add(min(timeout, overdueGrace))
}

// due reports whether a timeout has expired, and otherwise plans the Tick at which it does.
func (e *Edit) due(since time.Time, seconds *int) bool {
	if seconds == nil {
		return false
	}
	at := e.deadline(since, *seconds)
	if e.Now.Before(at) {
		e.wake(at)
		return false
	}
	return true
}

// planTimers sets Effects.Wake for the room and for some of its peers.
func (e *Edit) planTimers(peers []string) {
	if e.unsettled && len(peers) > 0 && e.Home.Value == e.Clock.Node {
		e.wake(e.Now)
	}
	for _, id := range peers {
		if p := e.peers[id]; !p.Visible() {
			e.wake(p.Since.Add(Remember))
		} else {
			e.planTimeout(p)
		}
	}
	if seconds := e.peerlessLimit(); seconds != nil {
		e.wake(e.deadline(e.touched, *seconds))
	}
	if until := e.Retention.Until; until != forever && e.Now.UnixMilli() < until {
		e.wake(time.UnixMilli(until))
	} else if until != forever && e.ExpiryTime().UnixMilli() < until {
		e.wake(e.Now.Add(lagCheck))
	}
	if e.Now.Before(e.cutUntil) {
		e.wake(e.cutUntil)
	}
	if len(e.meeting.State.Visitors) > 0 {
		e.wake(e.Now.Add(admit.VisitorMemory))
	}
}

// RestartTimers begins all timeouts again.
func (e *Edit) RestartTimers() {
	e.touched, e.Effects.Unsaved = e.Now, true
	for _, p := range e.index.away {
		p.Since = e.Now
		e.planTimeout(p)
		e.changed(p.ID)
	}
	e.wake(e.Now)
}

// Suspend precedes the end of the connections when the room's last node stops. The timeouts that this
// starts will count from the next start, because no client can connect until then.
func (e *Edit) Suspend() {
	e.suspended = e.suspended || e.index.occupants > 0
	for _, p := range e.index.connected {
		p.suspended = true
	}

	// If all nodes stop together, one that has held a websocket may exit first. That loss is noticed a moment earlier.
	for _, p := range e.index.away {
		isLost := p.Presence.Reason == room.ConnectionLost || p.Presence.Reason == room.NodeLost
		if isLost && e.Now.Sub(time.UnixMilli(p.DisconnectedAt)) < overdueGrace {
			p.suspended = true
			e.changed(p.ID)
		}
	}
}

// Timers are for how many milliseconds the timeouts of a room have run. They come with a copy of the whole
// room, for a node that has not seen them begin. Durations do not depend on the nodes' clocks.
type Timers struct {
	Peerless int64
	Away     map[string]int64 `json:",omitempty"` // by peer
}

// Copy is Whole with the Timers.
func (s *Record) Copy(now time.Time) Update {
	u, timers := s.Whole(), Timers{Peerless: now.Sub(s.touched).Milliseconds(), Away: map[string]int64{}}
	for _, p := range s.index.away {
		if p.awayLimit(s) != nil {
			timers.Away[p.ID] = now.Sub(p.Since).Milliseconds()
		}
	}
	if len(timers.Away) > 0 || s.peerlessLimit() != nil {
		u.Timers = &timers
	}
	return u
}

// timerSlack keeps the delay of messages from restarting timers, and so from causing writes.
const timerSlack = time.Second

// takeTimers keeps the later beginning of each timeout, because either copy may have missed a connection.
// With first, this copy has known nothing of the room.
func (e *Edit) takeTimers(t *Timers, first bool) {
	take := func(since *time.Time, milliseconds int64) bool {
		theirs := e.Now.Add(-time.Duration(min(max(0, milliseconds), math.MaxInt32*1000)) * time.Millisecond)
		newer := first || theirs.Sub(*since) > timerSlack
		if newer {
			*since = theirs
		}
		return newer
	}
	e.Effects.Unsaved = e.Visible() && take(&e.touched, t.Peerless) || e.Effects.Unsaved
	for id, milliseconds := range t.Away {
		if p := e.peers[id]; p != nil && p.class.away && take(&p.Since, milliseconds) {
			e.planTimeout(p)
			e.changed(id)
		}
	}
}
