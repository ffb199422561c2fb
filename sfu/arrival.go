package sfu

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/internal/handover"
	"github.com/fjord-media/fjord/sfu/signal"
)

// arrivalGrace is how long a client that has moved keeps the endpoints and tracks that this node
// does not have. They may be moving too.
const arrivalGrace = 3 * time.Second

// arrival is a session's state from the start of its move to this node until it joins the room.
type arrival struct {
	link     *moveLink
	report   *report   // set before the peer is added
	messages []Message // of the mailbox
}

// Admit takes the connection that another node hands over with Move. Once that node has stopped, it
// calls join, which must add the peer with PeerOptions.Arriving and attach it.
func (r *Relay) Admit(ctx context.Context, roomID, peer, node, id, offer string, join func() error) (err error) {
	link, room, err := r.openMove(roomID, node, id)
	if err != nil {
		return err
	}
	defer link.close()
	s, a := newSession(newPeer(room, PeerOptions{ID: peer}), nil), &arrival{link: link}
	if json.Unmarshal([]byte(offer), &s.credentials) == nil && s.credentials.Username != "" {
		r.engine.socket.Turn().Accept(s.credentials)
	} else {
		s.extended = true // for the TURN servers of Prepared; the snapshot has the rest
	}
	s.arrival.Store(a)
	s.addTurnUser()
	room.mu.Lock()
	if earlier := room.arrivals[peer]; earlier != nil {
		earlier.post(earlier.close)
	}
	room.arrivals[peer] = s
	room.mu.Unlock()
	defer func() {
		if err != nil {
			s.discard()
			link.send(moveMessage{Event: handover.Abort, Reason: err.Error()})
		}
	}()
	link.send(moveMessage{Event: handover.Prepared, Turns: s.turns()})

	var target handover.Target
	var state *snapshot
	var keys []byte
	limit := time.NewTimer(4 * moveLimit) // the source gives up first
	defer limit.Stop()
	for {
		m := moveMessage{Event: handover.Timeout, Reason: "the other node has not responded in time"}
		select {
		case m = <-link.inbox:
		case m = <-link.keys:
			keys = m.keys
		case <-limit.C:
		case <-ctx.Done():
			m.Reason = "the new node is stopping, or the websocket has closed"
		}
		if m.Event == handover.Snapshot && m.Snapshot == nil || m.Event == handover.Report && m.Report == nil {
			return errors.New("a message of the other node is incomplete")
		}
		if m.Event == handover.Snapshot {
			if state = m.Snapshot; state.Remote == nil { // it has no media connection
				link.post(moveMessage{Event: handover.Keys})
			}
		}
		switch target.Step(m.Event) {
		case handover.Adopt:
			state, keys := state, keys // the other node may send its keys again meanwhile
			s.post(func() { s.adopt(link, state, keys) })
		case handover.RequestRelease:
			link.send(moveMessage{Event: handover.Release})
		case handover.StartSending:
			a.report = m.Report
			return join()
		case handover.Discard:
			return errors.New(m.Reason)
		default:
		}
	}
}

func (s *session) discard() {
	room := s.peer.room
	room.mu.Lock()
	defer room.mu.Unlock()
	if room.arrivals[s.peer.id] == s {
		delete(room.arrivals, s.peer.id)
		s.post(s.close)
	}
}

// adopt prepares the session to receive. Its tracks fill their histories, but are not published yet.
func (s *session) adopt(link *moveLink, state *snapshot, keys []byte) {
	s.peer.resumption.begin() // events wait in the log until the session has joined
	if err := s.restore(state, keys); err != nil {
		link.fail(fmt.Errorf("the connection cannot be taken over: %w", err))
		return
	}
	link.send(moveMessage{Event: handover.Adopted, Local: new(s.negotiation.local)})
	if s.transport == nil {
		s.noteSwitch()
	}
}

// noteSwitch is called when the client uses its path to this node. Any goroutine may call it.
func (s *session) noteSwitch() {
	if a := s.arrival.Load(); a != nil && !s.switched.Swap(true) {
		a.link.post(moveMessage{Event: handover.Switched})
	}
}

// arrivingPeer is AddPeer for PeerOptions.Arriving. r.mu is held.
func (r *Room) arrivingPeer(o PeerOptions) (*Peer, error) {
	s := r.arrivals[o.ID]
	if s == nil || s.arrival.Load().report == nil {
		return nil, fmt.Errorf("peer %s is not arriving: %w", o.ID, ErrClosed)
	}
	p := s.peer
	p.box.post(func() {
		p.options.Metadata, p.options.Standbys, p.options.Checkpoints, p.arriving = o.Metadata, o.Standbys, o.Checkpoints, s
	})
	p.resumption.received.Store(s.arrival.Load().report.Received)
	r.peers[o.ID] = p
	return p, nil
}

// arrive joins the room in place of the session on the other node.
func (s *session) arrive() {
	p, a := s.peer, s.arrival.Load()
	err := s.continueFrom(a.report)
	if err == nil {
		s.member, err = p.room.join(s)
	}
	if err != nil {
		s.log.Warn("the peer's connection has not moved here, so it must join again", "error", err)
		s.discard()
		p.resumption.end()
		return
	}
	p.session = s
	s.arrival.Store(nil)
	s.publishArrived()
	s.listAllPublications()
	for _, m := range a.messages {
		s.deliver(m)
	}
}

// publishArrived publishes the client's tracks under this node's rules, which may be newer.
func (s *session) publishArrived() {
	var tracks []*Track
	var all []*upTrack
	for _, u := range s.published {
		all = append(all, u)
		t, info := u.track.Load(), u.info(s.mutes(u))
		if t == nil || !s.peer.rules.Permits(info) {
			u.track.Store(nil)
			continue
		}
		if t.MutedBy() != info.MutedBy {
			t.mutedBy.Store(&info.MutedBy)
			s.tellExtension(signal.TrackMuted{EndpointID: t.Owner(), TrackID: t.ID(), MutedBy: string(info.MutedBy)})
		}
		tracks = append(tracks, t)
	}
	s.member.publishTracks(tracks)
	s.enforce(all)
	s.outdateCheckpoint()
}

// rejoined replaces joined for a session that has arrived. The client learns only what differs.
func (s *session) rejoined(n Joined) {
	s.member.UpdateIdentity(s.peer.rules.Identity)
	for _, o := range n.Others {
		if !s.returns(o.EndpointInfo) {
			s.tell(signal.EndpointAdded{ID: o.ID, Type: string(o.Type), Metadata: o.Metadata, Identity: o.Identity})
		}
		s.notice(TracksPublished{Endpoint: o.ID, Tracks: o.Tracks})
	}
	if s.negotiation.state == idle && s.negotiation.again {
		s.trigger()
	}
	run.Timer(arrivalGrace, s.fail, func() { s.post(s.dropUnknown) })
}

// dropUnknown ends the absences that the client has brought along, and that this room does not know.
func (s *session) dropUnknown() {
	s.delivered = nil
	ids := map[string]bool{}
	for id := range s.absent {
		ids[id] = true
	}
	for _, l := range s.slots {
		if l.stale {
			ids[l.track.Owner()] = true
		}
	}
	room := s.peer.room
	room.mu.Lock()
	defer room.mu.Unlock()
	for id := range ids {
		if room.absent[id] == nil {
			s.Notify(absenceEnded{id})
		}
	}
}

// deliver tells the client a message once, although both nodes of a move may get it.
func (s *session) deliver(m Message) {
	if a := s.arrival.Load(); a != nil {
		a.messages = append(a.messages, m)
		return
	}
	if m.To != "" && m.From != "" && s.peer.rules.Identity.Hidden { // Room.deliver cannot tell that of an arrival
		return
	}
	if d := s.departure; d != nil {
		d.messages = append(d.messages, m.id)
	}
	if at := slices.Index(s.delivered, m.id); at >= 0 {
		s.delivered = slices.Delete(s.delivered, at, at+1)
		return
	}
	s.tellExtension(signal.MessageReceived{From: m.From, Private: m.To != "", Message: m.JSON})
}
