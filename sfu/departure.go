package sfu

import (
	"context"
	"errors"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/handover"
	"github.com/fjord-media/fjord/sfu/signal"
	"github.com/fjord-media/fjord/sfu/transport"
	"github.com/fjord-media/fjord/sfu/turn"
)

// departure is a session's state while it moves to another node. It is of the mailbox.
type departure struct {
	link      *moveLink
	turns     []signal.Turn // of the target; nil before it has named them
	requested bool          // the client has got them
	held      *answering    // its offer, until the target has ICE credentials for it
	snapshot  *snapshot
	messages  []uint64 // delivered since the move began
}

// Move hands a peer's connection to another node, where begin must have Admit called with the same id
// and its argument. Unless the client resumes, pause must return only when Peer.Receive has got its
// last event. After an error the peer stays here, unless it has left. Otherwise its events are to go to
// the other node, and Peer.Close must follow.
func (r *Relay) Move(ctx context.Context, roomID, peer, node, id string, begin func(offer string), pause func() error) error {
	link, room, err := r.openMove(roomID, node, id)
	if err != nil {
		return err
	}
	defer link.close()
	s := room.movableSession(peer)
	if s == nil {
		return errNotMovable
	}
	d := &departure{link: link}
	s.post(func() {
		var kept turn.Credentials
		if s.departure = d; s.hasStandbys {
			kept = s.credentials
		}
		begin(string(rawJSON(kept)))
	})

	var source handover.Source
	var keys []byte
	limit, retry := time.NewTimer(moveLimit), time.NewTicker(keyRetry)
	defer limit.Stop()
	defer retry.Stop()
	for {
		m := moveMessage{Event: handover.Timeout, Reason: source.Overdue()}
		select {
		case m = <-link.inbox:
		case <-limit.C:
		case <-ctx.Done():
			m.Reason = "the old node is stopping"
		case <-retry.C:
			if source.AwaitsAdoption() && keys != nil {
				link.send(moveMessage{Event: handover.Keys, keys: keys})
			}
			continue
		}
		switch source.Step(m.Event) {
		case handover.RequestOffer:
			s.post(func() { s.requestMove(d, m.Turns) })
		case handover.SendSnapshot:
			if err := pause(); err != nil {
				link.fail(err)
				continue
			}
			if keys = m.keys; keys != nil {
				link.send(moveMessage{Event: handover.Keys, keys: keys})
			}
			link.send(moveMessage{Event: handover.Snapshot, Snapshot: m.Snapshot})
		case handover.Answer:
			s.post(func() { s.answerHeld(d, m.Local) })
		case handover.StopAndReport:
			return s.depart(d)
		case handover.FallBack:
			link.send(moveMessage{Event: handover.Abort, Reason: m.Reason})
			s.post(func() { s.fallBack(d) })
			return errors.New(m.Reason)
		default:
			continue
		}
		limit.Reset(moveLimit)
	}
}

func (r *Room) movableSession(peer string) *session {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.member(peer); m != nil {
		return m.websocketSession()
	}
	return nil
}

// requestMove has the client gather candidates at the target. One without a media connection need not.
func (s *session) requestMove(d *departure, turns []signal.Turn) {
	switch {
	case s.transport == nil:
		s.negotiation.state = moving
		d.snapshot = s.snapshot()
		d.link.post(moveMessage{Event: handover.Offered, Snapshot: d.snapshot})
	case !s.ready:
		d.link.fail(errors.New("the client's media are not connected"))
	default:
		d.turns, s.negotiation.wanted = turns, true
		s.trigger()
	}
}

// offeredTurns are the TURN servers for the next offerData.
func (s *session) offeredTurns() []signal.Turn {
	if d := s.departure; d != nil && d.turns != nil {
		d.requested = true
		return d.turns
	}
	return append(s.turns(), s.standbyTurns()...)
}

// holdsOffer takes the offer with which the client moves. No other round begins after it, so the
// m-lines and the published tracks stay as the target learns them.
func (s *session) holdsOffer(a *answering) bool {
	d, n := s.departure, &s.negotiation
	if d == nil || !d.requested || remoteOf(a.offer) == n.remote {
		return false
	}
	n.stop()
	n.state, d.held = moving, a
	s.up.use(a.config)
	s.publish(a)
	state := s.snapshot()
	state.Remote, d.snapshot = new(remoteOf(a.offer)), state
	s.transport.OnMedia(func() {
		keys := s.addReception(state)
		d.link.post(moveMessage{Event: handover.Offered, Snapshot: state, keys: keys})
	})
	return true
}

func (s *session) answerHeld(d *departure, local *transport.Local) {
	if a := d.held; a != nil && local != nil {
		d.held = nil
		s.negotiation.version++
		s.tellAnswer(a, *local)
		s.afterAnswer()
	}
}

// fallBack brings the client back to this node's TURN servers.
func (s *session) fallBack(d *departure) {
	n := &s.negotiation
	s.departure = nil
	if a := d.held; a != nil { // the client waits for an answer
		local, err := s.localFor(remoteOf(a.offer))
		if err != nil {
			s.fail(err)
			return
		}
		s.answerHeld(d, &local)
	}
	if n.state == moving {
		n.state = idle
	}
	if d.requested || n.again {
		s.trigger()
	}
}

// depart ends the session, and reports its last state to the target.
func (s *session) depart(d *departure) error {
	room, reports := s.peer.room, make(chan *report, 1)
	room.mu.Lock()
	// No notice follows the report's place in the mailbox, so the client has exactly these endpoints.
	others := room.states()
	s.peer.box.post(func() {
		if s.closed {
			reports <- nil
			return
		}
		reports <- s.stopAndReport(d, others)
	})
	s.peer.retired = true
	room.retireSession(s.peer)
	room.mu.Unlock()
	select {
	case r := <-reports:
		if r != nil {
			d.link.send(moveMessage{Event: handover.Report, Report: r})
			return nil
		}
	case <-time.After(moveLimit): // the mailbox has failed
	}
	d.link.send(moveMessage{Event: handover.Abort, Reason: errNotMovable.Error()})
	return errNotMovable
}
