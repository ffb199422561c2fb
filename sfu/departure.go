package sfu

import (
	"context"
	"errors"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/handover"
	"github.com/fjord-media/fjord/sfu/internal/relay"
)

// A peer's connection moves to another node by an ICE restart, with its keys and its m-lines.
// Package handover has the protocol; departure.go and arrival.go are its two ends.
const (
	// moveLimit is how long the source waits for each step of the target.
	moveLimit = 3 * time.Second
	// offerLimit is how long it waits for the client's offer. The call continues meanwhile, and a
	// client that is gone ends the move with its session.
	offerLimit = 30 * time.Second
	// switchLimit is how long the client has to apply the answer and reach the target. It is shorter,
	// because a client that a firewall keeps from the target gets no new tracks meanwhile. It also stays
	// below the 15 s after which LiveKit's SDKs miss a pong, and released signaling nodes end a pause.
	switchLimit = 10 * time.Second
	// arrivalLimit is above the sum of the source's steps, so that the source gives up first.
	arrivalLimit = offerLimit + switchLimit + 4*moveLimit
	// keyRetry is the time between two transmissions of the keys.
	keyRetry = 50 * time.Millisecond
)

var errNotMovable = errors.New("the peer has no session")

// Move hands a peer's connection to another node, where begin must have Admit called with the same id
// and its argument. Unless the client resumes, pause must return only when Peer.Receive has got its
// last event. After an error the peer stays here, unless it has left. Otherwise its events are to go to
// the other node, and Peer.Close must follow. The error is context.DeadlineExceeded if that node was too slow.
func (r *Relay) Move(ctx context.Context, roomID, peer, node, id string, begin func(offer string), pause func() error) error {
	link, room, err := r.openMove(roomID, node, id)
	if err != nil {
		return err
	}
	defer link.Close()
	s := room.movableSession(peer)
	if s == nil {
		return errNotMovable
	}
	d := &departure{session: s, link: link}
	firstEventDue := s.peer.firstEventDue.Load() // a websocket that opens during the move has the limits of its steps
	s.post(func() {
		s.moves.departure = d
		begin(string(forward.RawJSON(s.connection.KeptCredentials())))
	})

	var source handover.Source
	var keys []byte
	limit, retry := time.NewTimer(moveLimit), time.NewTicker(keyRetry)
	defer limit.Stop()
	defer retry.Stop()
	for {
		m := relay.MoveMessage{Event: handover.Timeout, Reason: source.Overdue()}
		select {
		case m = <-link.Inbox:
		case <-limit.C:
		case <-ctx.Done():
			m.Reason = "the old node is stopping"
		case <-retry.C:
			if s.peer.isStillSilent(firstEventDue) {
				return d.abort(admit.ErrSilent)
			}
			if source.AwaitsAdoption() && keys != nil {
				link.Send(relay.MoveMessage{Event: handover.Keys, Keys: keys})
			}
			continue
		}
		slowTarget := m.Event == handover.Timeout && source.AwaitsTarget()
		switch source.Step(m.Event) {
		case handover.RequestOffer:
			s.post(func() { d.request(s.connection.Offered(m.Turns)) })
			limit.Reset(offerLimit)
		case handover.SendSnapshot:
			if err := pause(); err != nil {
				link.Fail(err)
				continue
			}
			if keys = m.Keys; keys != nil {
				link.Send(relay.MoveMessage{Event: handover.Keys, Keys: keys})
			}
			d.snapshot = m.Snapshot
			link.Send(relay.MoveMessage{Event: handover.Snapshot, Snapshot: m.Snapshot})
			limit.Reset(moveLimit)
		case handover.Answer:
			if m.Local != nil {
				s.post(func() { s.client.Mover().AnswerMove(*m.Local) })
			}
			limit.Reset(switchLimit)
		case handover.StopAndReport:
			return d.depart()
		case handover.FallBack:
			return d.abort(fallbackError{m.Reason, slowTarget})
		}
	}
}

// firstEventLimit is how long a move waits for the first event of a websocket that has replaced another. In
// other dialects than Fishjam's, the signaling node sends that event, and may be paused.
func firstEventLimit(dialect string) time.Duration {
	if dialect != "" {
		return admit.ResumeTime + admit.LongestPause
	}
	return admit.ResumeTime
}

// isStillSilent reports whether an earlier value of firstEventDue still applies, and has passed.
func (p *Peer) isStillSilent(due *time.Time) bool {
	return due != nil && p.firstEventDue.Load() == due && !time.Now().Before(*due)
}

// fallbackError says why a peer stays on this node.
type fallbackError struct {
	reason     string
	slowTarget bool
}

func (e fallbackError) Error() string { return e.reason }

func (e fallbackError) Is(other error) bool { return e.slowTarget && other == context.DeadlineExceeded }

// departure is a session while it moves to another node. Its fields are of the mailbox.
type departure struct {
	session  *session
	link     *relay.MoveLink
	snapshot *relay.Snapshot // set by Move before it asks for the report
	messages []uint64        // delivered since the move began
}

// movableSession is nil if the peer has no session, or one that cannot move.
func (r *Room) movableSession(peer string) *session {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.member(peer); m != nil {
		if s, ok := m.endpoint.(*session); ok && s.client.Mover() != nil {
			return s
		}
	}
	return nil
}

// request has the client gather candidates at the target.
func (d *departure) request(servers []connection.Server) {
	s := d.session
	if status := s.connection.Status(); status.Open && !status.Ready {
		d.link.Fail(errors.New("the client's media are not connected"))
		return
	}
	s.client.Mover().BeginMove(servers, func(held *connection.Negotiation) {
		s.packets.Hurry(true)
		s.snapshot(held, func(state *relay.Snapshot, keys []byte) {
			d.link.Post(relay.MoveMessage{Event: handover.Offered, Snapshot: state, Keys: keys})
		})
	})
}

// abort tells both ends that the peer stays on this node, and returns the cause.
func (d *departure) abort(cause error) error {
	d.link.Send(relay.MoveMessage{Event: handover.Abort, Reason: cause.Error()})
	d.session.post(d.cancel)
	return cause
}

// cancel brings the client back to this node's TURN servers.
func (d *departure) cancel() {
	d.session.moves.departure = nil
	d.session.packets.Hurry(false)
	d.session.client.Mover().CancelMove()
}

// depart ends the session, and reports its last state to the target.
func (d *departure) depart() error {
	s, reports := d.session, make(chan *relay.Report, 1)
	s.peer.room.retireWith(s.peer, func(present []EndpointState) {
		if s.closed {
			reports <- nil
			return
		}
		reports <- s.stopAndReport(d, present)
	})
	select {
	case r := <-reports:
		if r != nil {
			d.link.Send(relay.MoveMessage{Event: handover.Report, Report: r})
			return nil
		}
	case <-time.After(moveLimit): // the mailbox has failed
	}
	d.link.Send(relay.MoveMessage{Event: handover.Abort, Reason: errNotMovable.Error()})
	return errNotMovable
}

// retireWith runs last, if any, on the peer's mailbox, and retires the peer. No notice follows that place in the
// mailbox, so the client has exactly the endpoints that last gets.
func (r *Room) retireWith(p *Peer, last func(present []EndpointState)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last != nil {
		r.flushUpdates()
		present := r.states()
		p.box.Post(func() { last(present) })
	}
	p.retired = true
	r.retireSessionLocked(p)
}
