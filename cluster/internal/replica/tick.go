package replica

import (
	"time"

	"github.com/fjord-media/fjord/internal/roomattr"
	"github.com/fjord-media/fjord/room"
)

const (
	retryPeriod = time.Second // of reports, and of looking at a lost media node
	// rescanPeriod covers what changes without an event: a node that was lost before this one
	// started counts as dead after a time.
	rescanPeriod = 30 * time.Second

	// horizonPeriod limits updateHorizon, whose cost grows with the square of the number of nodes.
	horizonPeriod = time.Second

	// A Tick ends after this much work, a few milliseconds, because requests wait for it.
	tickBudget = 10_000
	commitCost = 50 // a visit costs 1
)

// Conditions are those of this node at a Tick.
type Conditions struct {
	Draining, Starting bool
	Evacuated          bool // it runs no components any more
}

// Tick does what is due. It is called several times a second, and soon again if it reports that
// work is left.
func (r *Replica) Tick(c Conditions) (more bool) {
	now := r.world.Now()
	changed := c != r.conditions
	r.Since() // reads the heartbeats under the previous conditions
	r.conditions = c
	rescan := changed || !now.Before(r.rescanAt)
	r.probeLag(now) // first, so that after a pause tickStreams finds the old changes overdue
	r.tickStreams(now, rescan)
	if (rescan || !now.Before(r.horizonAt)) && r.updateHorizon(now) || rescan {
		r.evictTombstones()
		r.beginScan(now)
	}
	sinceClaim := now.Sub(r.claimedAt) // read once, or each claim of this pass would put the next one off
	for visits, commits := 0, r.commits; visits+(r.commits-commits)*commitCost < tickBudget; visits++ {
		s := r.next(now)
		if s == nil {
			return false
		}
		r.visit(s, now, sinceClaim)
	}
	return true
}

// visit does what is due in a room, and plans the next visit if there is anything to wait for.
func (r *Replica) visit(s *state, now time.Time, sinceClaim time.Duration) {
	r.considerTakeover(s, now, sinceClaim)
	r.guardMeeting(s)
	if s.doubted != "" && (r.world.Dead(s.doubted) || !r.Lost(s.doubted)) {
		s.doubted = ""
	}
	if r.disown(s); len(s.seated) > 0 {
		s.endInterruptions(now)
		r.repeatReports(s)
	}
	// A room with components stays until the caller hands it over, which it does between two requests.
	leaves := r.conditions.Evacuated || r.conditions.Draining && len(s.running().List) == 0
	if s.visible() && s.Home.Value == r.self && (!leaves || !r.handOver(s)) {
		r.runTimers(s, now)
	}
	r.forget(s, now)
}

// runTimers disconnects the peers of dead media nodes, and removes peers and rooms whose time is up.
func (r *Replica) runTimers(s *state, now time.Time) {
	cfg, peerless := s.config(), true
	due := func(since time.Time, seconds *int) bool {
		if seconds == nil || s.doubted != "" {
			return false
		}
		left := float64(*seconds) - now.Sub(since).Seconds()
		if left > 0 {
			r.wake(s, now.Add(time.Millisecond+time.Duration(min(left, rescanPeriod.Seconds())*float64(time.Second))))
		}
		return left <= 0
	}
	for _, state := range s.sorted() {
		r.noteOccupation(s, &state.Peer)
		switch p := state.Peer; {
		case p.connected() && r.Lost(p.Presence.Seat):
			r.giveUp(s, state, now)
		case p.connected():
			state.awaited = Stamp{}
		case p.visible() && due(state.since, room.AwayLimit(cfg, p.Invited)):
			r.expire(s, p)
		}
		peerless = peerless && (!state.connected() || s.auxiliary(&state.Peer))
	}
	if peerless && due(s.touched, roomattr.PeerlessTimeout(s.attributes.values, cfg.PeerlessPurgeTimeout)) {
		h := s.Header
		h.Purged = write(r, true)
		r.commit(h)
	}
}

// heartbeatLag is how much earlier a record may arrive than the heartbeat which reports that its
// sender hears the record's author again.
const heartbeatLag = 2 * time.Second

// giveUp disconnects a peer whose media node is dead, unless the peer still has time to reconnect.
func (r *Replica) giveUp(s *state, state *peerState, now time.Time) {
	p := state.Peer
	dead := r.world.Dead(p.Presence.Seat)
	if !dead || state.awaited != p.Presence.Generation {
		state.awaited, state.awaitedAt = p.Presence.Generation, now
	}
	if !dead || now.Sub(state.since) < heartbeatLag && !r.world.Ended(p.Presence.Seat) ||
		p.Presence.Interrupted && now.Sub(state.interruptedAt) < ReconnectWait ||
		p.Presence.Resumes && !p.Presence.Interrupted && now.Sub(state.awaitedAt) < ReconnectWait {
		r.wake(s, now.Add(retryPeriod))
		return
	}
	r.disconnectLost(s, state, now)
}

// disconnectLost ends a connection in place of its media node, which refutes that if it returns.
func (r *Replica) disconnectLost(s *state, state *peerState, now time.Time) {
	p := state.Peer
	p.Presence.Connected, p.Presence.Tracks, p.Presence.Reason = false, nil, room.NodeLost
	p.Presence.Doubts++
	if r.world.Ended(p.Presence.Seat) { // after its goodbye its process still runs, and must not refute this
		p.Presence.Version++
	}
	p.DisconnectedAt = now.UnixMilli()
	state.givenUp = p.Presence.Generation
	r.commit(s.Header, p)
}
