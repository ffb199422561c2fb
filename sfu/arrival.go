package sfu

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/handover"
	"github.com/fjord-media/fjord/sfu/internal/packetbus"
	"github.com/fjord-media/fjord/sfu/internal/relay"
	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/transport"
)

// arrivalGrace is how long a client that has moved keeps the endpoints and tracks that this node
// does not have. They may be moving too.
const arrivalGrace = 3 * time.Second

// Admit takes the connection that another node hands over with Move. Once that node has stopped, it
// calls join, which must add the peer with PeerOptions.Arriving and attach it.
func (r *Relay) Admit(ctx context.Context, roomID, peer, node, id, offer string, join func() error) (err error) {
	link, room, err := r.openMove(roomID, node, id)
	if err != nil {
		return err
	}
	defer link.Close()
	a := &arrival{peer: newPeer(room, PeerOptions{ID: peer}), link: link, stopOverlap: func() {}}
	servers := a.prepare(offer)
	room.addArrival(a)
	defer func() {
		if err != nil {
			a.discard()
			link.Send(relay.MoveMessage{Event: handover.Abort, Reason: err.Error()})
		}
	}()
	link.Send(relay.MoveMessage{Event: handover.Prepared, Turns: servers})

	var target handover.Target
	var state *relay.Snapshot
	var keys []byte
	limit := time.NewTimer(arrivalLimit)
	defer limit.Stop()
	for {
		m := relay.MoveMessage{Event: handover.Timeout, Reason: "the other node has not responded in time"}
		select {
		case m = <-link.Inbox:
		case m = <-link.Keys:
			keys = m.Keys
		case <-limit.C:
		case <-ctx.Done():
			m.Reason = "the new node is stopping, or the websocket has closed"
		}
		if m.Event == handover.Snapshot && m.Snapshot == nil || m.Event == handover.Report && m.Report == nil {
			return errors.New("a message of the other node is incomplete")
		}
		if m.Event == handover.Snapshot {
			state = m.Snapshot
			if !state.Parts.HasTransport() { // it has no media connection
				link.Post(relay.MoveMessage{Event: handover.Keys})
			}
		}
		switch target.Step(m.Event) {
		case handover.Adopt:
			state, keys := state, keys // the other node may send its keys again meanwhile
			if err := a.peer.useDialect(state.Parts.Dialect); err != nil {
				return err
			}
			a.peer.box.Post(func() { a.adopt(state, keys) })
		case handover.RequestRelease:
			link.Send(relay.MoveMessage{Event: handover.Release})
		case handover.StartSending:
			a.report = m.Report
			return join()
		case handover.Discard:
			return errors.New(m.Reason)
		}
	}
}

// arrival is a peer from the start of its move to this node until it joins the room.
type arrival struct {
	peer        *Peer
	link        *relay.MoveLink
	credentials turn.Credentials
	report      *relay.Report // set before the peer is added

	// of the mailbox
	session  *session  // nil before the snapshot
	messages []Message // until the session has joined
	closed   bool

	stopOverlap func() // see forward.Link.Overlap
}

// prepare accepts the TURN credentials that a client with standbys keeps, or makes new ones for a
// client that takes them. It returns the servers for that client.
func (a *arrival) prepare(offer string) []connection.Server {
	node := a.peer.room.engine.connections
	kept := json.Unmarshal([]byte(offer), &a.credentials) == nil && a.credentials.Username != ""
	if kept {
		node.Socket.Turn().Accept(a.credentials)
	} else {
		a.credentials = node.NewCredentials(a.peer.id)
	}
	return node.Servers(a.credentials, !kept)
}

// adopt prepares the session to receive. Its tracks fill their histories, but are not published yet.
func (a *arrival) adopt(state *relay.Snapshot, keys []byte) {
	if a.closed {
		return
	}
	switched := func() { a.link.Post(relay.MoveMessage{Event: handover.Switched}) }
	var local transport.Local
	s, err := a.peer.restoreSession(state, a.credentials)
	if err == nil {
		a.session = s
		s.connection.OnFirstUse(switched)
		local, err = s.connection.Adopt(state.Parts.Snapshot, keys, a.peer.newTrack)
	}
	if err != nil {
		a.link.Fail(fmt.Errorf("the connection cannot be taken over: %w", err))
		return
	}
	a.stopOverlap = s.connection.Link().Overlap(state.Parts.Reception, a.peer.room.tracksExcept(""))
	a.link.Send(relay.MoveMessage{Event: handover.Adopted, Local: &local})
	if !state.Parts.HasTransport() {
		switched()
	}
}

// arrive joins the room in place of the session on the other node.
func (a *arrival) arrive() {
	s, err := a.session, ErrClosed
	if s != nil && !s.closed {
		err = s.continueFrom(a.report, false)
	}
	if err == nil {
		err = s.connection.Continue(a.report.Parts.Report)
	}
	if err == nil {
		err = s.enter()
	}
	if err != nil {
		a.peer.log.Warn("the peer's connection has not moved here, so it must join again", "error", err)
		if s != nil {
			s.packets.CountLoss(string(packetbus.Moved))
		}
		a.peer.room.dropArrival(a)
		a.close()
		return
	}
	a.stopOverlap()
	s.listAllPublications()
	for _, m := range a.messages {
		a.deliver(m)
	}
	a.messages = nil
}

// notify takes a message of the room. Room.mu is held.
func (a *arrival) notify(m Message) {
	a.peer.box.Post(func() {
		if s := a.session; s == nil || s.member == nil {
			a.messages = append(a.messages, m)
		} else if !s.closed {
			a.deliver(m)
		}
	})
}

// deliver is for a session that has no inbox from its last node. Any other gets the message from the log.
func (a *arrival) deliver(m Message) {
	if !a.session.inbox.moved {
		a.session.deliver(m)
	}
}

// discard ends an arrival that has not joined the room. Any goroutine may call it.
func (a *arrival) discard() {
	if a.peer.room.dropArrival(a) {
		a.peer.box.Post(a.close)
	}
}

func (a *arrival) close() {
	a.closed = true
	a.stopOverlap()
	if a.session != nil {
		a.session.close()
	} else {
		a.peer.room.engine.connections.Revoke(a.credentials)
	}
}

// addArrival replaces an earlier arrival of the same peer.
func (r *Room) addArrival(a *arrival) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if earlier := r.arrivals[a.peer.id]; earlier != nil {
		earlier.peer.box.Post(earlier.close)
		earlier.link.Fail(errors.New("another move of the peer has begun"))
	}
	r.arrivals[a.peer.id] = a
}

// dropArrival reports whether the room still had it.
func (r *Room) dropArrival(a *arrival) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.arrivals[a.peer.id] != a {
		return false
	}
	delete(r.arrivals, a.peer.id)
	return true
}

// arrivingPeer is AddPeer for PeerOptions.Arriving. r.mu is held.
func (r *Room) arrivingPeer(o PeerOptions) (*Peer, error) {
	a := r.arrivals[o.ID]
	if a == nil || a.report == nil {
		return nil, fmt.Errorf("peer %s is not arriving: %w", o.ID, ErrClosed)
	}
	p := a.peer
	p.box.Post(func() {
		// The move has brought the dialect and the tracks. The other options also apply when the client joins again.
		o.Dialect, o.Former, o.Checkpoint = p.options.Dialect, nil, nil
		p.options, p.arriving = o, a
	})
	p.dialect.Expect(a.report.Dialect)
	r.peers[o.ID] = p
	return p, nil
}

// moves is what a session knows of its moves, on the mailbox.
type moves struct {
	departure *departure // nil: it is not moving away
	arrived   bool       // it continues a session of another node
	delivered []uint64   // ids of the messages that that node has delivered
}

// rejoin replaces the first update of a session that has arrived, and reports whether it is one.
// differences notifies the client of what this node has. What it lacks gets arrivalGrace to follow.
func (m *moves) rejoin(s *session, differences func()) bool {
	if !m.arrived {
		return false
	}
	s.member.UpdateIdentity(s.peer.rules.Identity)
	differences()
	s.client.Room(dialect.RoomUpdated{Attributes: s.peer.rules.RoomAttributes})
	s.client.Room(dialect.Arrived{})
	s.after(arrivalGrace, func() {
		m.delivered = nil
		s.roster.endGrace()
	})
	return true
}

// abort has a move to another node fall back, if one is running.
func (m *moves) abort(cause error) {
	if m.departure != nil {
		m.departure.link.Fail(cause)
	}
}

// isNew reports whether the client lacks a message. Both nodes of a move may get the same one.
func (m *moves) isNew(id uint64) bool {
	if m.departure != nil {
		m.departure.messages = append(m.departure.messages, id)
	}
	at := slices.Index(m.delivered, id)
	if at >= 0 {
		m.delivered = slices.Delete(m.delivered, at, at+1)
	}
	return at < 0
}
