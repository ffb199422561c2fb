package span

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// liveness is what this node knows of a node that a peer's record names.
type liveness int

const (
	nodeGone    liveness = iota // it has ended or is not connected, or the record names none
	nodeSilent                  // for longer than a pause, or another run has its name
	nodeRunning                 // it responds, or may be only paused
	thisNode                    // it is this node
)

// joinStep is what has last happened to a join.
type joinStep int

const (
	arrived     joinStep = iota
	hasRecord            // the peer's record is here, and allows the join
	awaitedMove          // the move is over, or has taken too long
	wasDeclined          // by a full media node
	hasFailed            // at a media node that is unreachable or drains
)

// route is what a join does next.
type route int

const (
	refuse      route = iota // with room.ErrDraining
	awaitRecord              // of the peer
	awaitMove                // until the record shows its end
	toHolder                 // of the session, for which the join waits through a pause
	toPlacement              // which prefers the peer's current media node
)

// joinFacts are all that a join's route depends on. They are read under one lock.
type joinFacts struct {
	step        joinStep
	ticket      admit.Ticket
	hasClientID bool
	failed      []replica.Node // media nodes that this join avoids
	now         time.Time

	presence       replica.Presence
	seat, target   liveness // of presence.Seat and presence.Target
	seatLost       bool     // see replica.Lost
	seatLinkSilent bool     // see relayLinkSilent

	// Of this node.
	draining, stopping, evacuated, left bool
	balanced                            bool      // clients reach all nodes under FJ_PEER_HOST
	hasSuccessor                        bool      // another node takes clients
	warned                              bool      // see hasWarned
	servedAt                            time.Time // the last tick before its drain
}

// decision is the result of decide.
type decision struct {
	route  route
	holder replica.Node // with toHolder
	avoid  replica.Node // with toPlacement: a node that counts as failed from now on, if any
	late   bool         // see joinTerms
}

// decide returns the next step of a join or a resume: refuse it, wait for the peer's record, wait for a move to
// end, or go to a media node. That is the one with the session if the client can only resume, and otherwise the
// choice of placer.mediaNodeOf. TestDecide is its specification.
func decide(f joinFacts) decision {
	switch {
	case f.step == arrived && f.refusesArrival(), f.step == hasFailed && f.refusesRetry():
		return decision{route: refuse}
	case f.step == arrived, f.step == hasFailed, f.step == wasDeclined:
		return decision{route: awaitRecord}
	case f.step == hasRecord && f.mayHaveMoved():
		return decision{route: awaitMove}
	}

	if holder := f.holder(); holder != "" && f.ticket.OnlyResumes() && !slices.Contains(f.failed, holder) {
		return decision{route: toHolder, holder: holder, late: f.isLate()}
	}

	d := decision{route: toPlacement, late: f.isLate()}
	// Silence from before the peer connected means nothing, because a node without media pings rarely.
	seatIsSilent := f.seatLinkSilent && f.now.Sub(time.UnixMilli(f.presence.Since)) > silenceLimit
	if seatIsSilent && f.presence.Resumes && f.hasClientID {
		d.avoid = f.presence.Seat // its heartbeats take longer to show that
	}
	return d
}

// refusesClients is true for a draining node only if its clients can reach another one.
func (f joinFacts) refusesClients() bool {
	return f.stopping || (f.draining && f.balanced && f.hasSuccessor)
}

// refusesArrival is true for a client that does not retry only if its websocket cannot be passed on, because such
// a client may come before the balancer knows of a drain.
func (f joinFacts) refusesArrival() bool {
	switch {
	case f.warned:
		return true
	case f.ticket.Retries():
		return f.refusesClients()
	}
	return f.left || (f.stopping && !f.hasSuccessor)
}

// refusesRetry is true after Evacuate, which ends the attempts in progress. Another media node would replace
// a session that the client can still resume.
func (f joinFacts) refusesRetry() bool { return f.left || (f.evacuated && !f.ticket.Starts) }

// mayHaveMoved reports whether the client may know before this node that its connection has moved.
func (f joinFacts) mayHaveMoved() bool {
	p := f.presence
	moving := p.Target != "" && p.Connected && !p.Interrupted
	triesSource := f.ticket.JoinsMove && len(f.failed) == 0
	return moving && !f.seatLost && !triesSource
}

// holder returns the other node that has the peer's media, if it runs or may be only paused. Once the source
// of a move has exited, that is the target, whose report this node may have missed.
func (f joinFacts) holder() replica.Node {
	switch p := f.presence; {
	case !p.Connected:
	case f.seat == nodeRunning && !p.Interrupted:
		return p.Seat
	case f.seat == nodeGone && f.target == nodeRunning:
		return p.Target
	}
	return ""
}

// isLate reports whether a session has begun after this node began to refuse other clients.
func (f joinFacts) isLate() bool {
	isNew := f.ticket.Starts || time.UnixMilli(f.presence.Since).After(f.servedAt)
	return isNew && !f.ticket.Retries() && f.refusesClients()
}
