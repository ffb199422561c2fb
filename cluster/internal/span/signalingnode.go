package span

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// signalingNode takes this node's websockets to their media nodes.
type signalingNode struct {
	*shared
	startup    *startup
	placer     *placer
	media      *mediaNode
	websockets *websockets
	resumedAt  time.Time // see admit.ResumeTime
	servedAt   time.Time // the last tick before a drain
}

// pendingJoin is a websocket of this node until a media node has taken it.
type pendingJoin struct {
	room   room.ID
	peer   string
	sink   room.PeerSink
	ticket admit.Ticket
	client room.Client

	step             joinStep
	record           replica.Peer
	failed, declined []replica.Node
}

// Join takes a peer's websocket to its media node. This node is its signaling node.
// room.ErrUnreachable and room.ErrDraining mean that the client should reconnect.
func (s *signalingNode) Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	j := &pendingJoin{room: id, peer: peer, sink: sink, ticket: admit.TicketOf(sink), client: room.ClientOf(sink)}
	for {
		d := decide(s.readFacts(j))
		switch d.route {
		case refuse:
			return nil, fmt.Errorf("room %s: %w", id, room.ErrDraining)

		case awaitRecord:
			var err error
			if j.record, err = s.startup.awaitPeer(ctx, id, peer); err != nil {
				return nil, err
			}
			err = j.record.MayJoin(j.client.Agent, j.ticket, time.Now())
			if err == nil {
				err = locked(s.shared, func() error { return s.replica.Enter(id, peer, j.ticket) })
			}
			if err != nil {
				return nil, fmt.Errorf("room %s: %w", id, err)
			}
			j.step = hasRecord

		case awaitMove:
			s.await(ctx, moveWait+s.opts.Members.MaxMargin(), func() bool {
				p, _ := s.replica.Peer(id, peer) // a peer that has been removed has no target
				return p.Presence.Target == ""
			})
			j.step = awaitedMove

		case toHolder, toPlacement:
			if d.avoid != "" {
				j.failed = append(j.failed, d.avoid)
			}
			mediaNode, request, found := s.place(ctx, j, d)
			if !found {
				return nil, fmt.Errorf("room %s: no node takes the peer: %w", id, room.ErrUnreachable)
			}

			session, err := s.joinAt(ctx, mediaNode, request, j, d)
			switch {
			case errors.Is(err, errFull) && request.Optional:
				j.step, j.declined = wasDeclined, append(j.declined, mediaNode)
			case errors.Is(err, room.ErrUnreachable), errors.Is(err, room.ErrDraining):
				j.step, j.failed = hasFailed, append(j.failed, mediaNode)
			default:
				return session, err
			}
		}
	}
}

// readFacts also updates j.record. If the peer has been removed since awaitPeer, its media node refuses it.
func (s *signalingNode) readFacts(j *pendingJoin) joinFacts {
	s.mu.Lock()
	defer s.mu.Unlock()
	if record, err := s.replica.Peer(j.room, j.peer); err == nil {
		j.record = record
	}

	p := j.record.Presence
	return joinFacts{
		step: j.step, ticket: j.ticket, hasClientID: j.client.ID != "", failed: j.failed, now: time.Now(),
		presence: p, seat: s.livenessOf(p.Seat), target: s.livenessOf(p.Target),
		seatLost: s.replica.Lost(p.Seat), seatLinkSilent: s.relayLinkSilent(p.Seat),
		draining: s.Draining(), stopping: s.stopping, evacuated: s.evacuated, left: s.left, servedAt: s.servedAt,
		balanced: s.opts.PeerHost != "", hasSuccessor: s.hasSuccessor(), warned: s.media.hasWarned(j.room, j.peer),
	}
}

// livenessOf is called with s.mu held.
func (s *signalingNode) livenessOf(n replica.Node) liveness {
	switch m := s.members.byName[n.Name()]; {
	case n == s.opts.Self:
		return thisNode
	case m == nil || s.Ended(n):
		return nodeGone
	case m.node != n || !m.mayRun():
		return nodeSilent
	}
	return nodeRunning
}

// place returns the media node of a decision, and the request for it.
func (s *signalingNode) place(ctx context.Context, j *pendingJoin, d decision) (mediaNode replica.Node, request joining, found bool) {
	request = newJoining(j.room, j.peer, j.client)
	request.Evicts = j.ticket.Replaces(j.record.Session.Value)
	request.Continues = d.route == toHolder

	// After a failure, the nodes need a moment to agree on which of them are left.
	s.await(ctx, takeoverWait, func() bool {
		s.replica.Demand(j.room)
		if d.route == toHolder {
			mediaNode, found = d.holder, true
			request.Region = s.placer.regionOf(j.record, j.client)
		} else {
			mediaNode, found = s.placer.mediaNodeOf(&request, j.record, j.client, j.failed, j.declined)
		}
		request.Generation = s.replica.Stamp()
		return found
	})
	return mediaNode, request, found
}

// joinAt is one attempt. It ends in mediaNode.joinMedia, on this node or on another.
func (s *signalingNode) joinAt(ctx context.Context, mediaNode replica.Node, request joining, j *pendingJoin, d decision) (session room.PeerSession, err error) {
	if mediaNode == s.opts.Self {
		session, err = s.media.joinMedia(ctx, request, j.sink)
	} else {
		session, err = s.websockets.open(ctx, mediaNode.Name(), request, j.sink, joinTerms{waits: d.route == toHolder, late: d.late, at: time.Now()})
	}
	if err != nil {
		return nil, err
	}

	s.update(func() {
		s.replica.SetSession(j.room, j.peer, j.ticket.Session)
		if j.ticket.JoinsMove {
			s.resumedAt = time.Now()
		}
	})
	return session, nil
}

// sessionWait is how long a media node may be silent before the clients that can only resume give up their sessions.
// It covers a pause, the heartbeat before it, and a distant node's response.
const sessionWait = admit.LongestPause + 2*beatPeriod

// hasSuccessor reports whether another node takes clients. s.mu is held.
func (s *signalingNode) hasSuccessor() bool {
	for _, m := range s.members.heard {
		if !m.Draining && !m.Starting {
			return true
		}
	}
	return false
}

// leaveSilentNodes does not wait for a node to count as lost if both its heartbeats and its relay link
// have stopped. It may be only paused, so only clients that have a checkpoint and a target leave it.
// s.mu is held.
func (s *signalingNode) leaveSilentNodes(now time.Time) {
	for name, m := range s.members.byName {
		if !m.mayRun() {
			s.websockets.lose(name)
		}
		if s.members.isQuiet(m.node, now) {
			m.quietAt = now
		}
	}
	for n := range s.members.heard {
		if s.members.isQuiet(n, now) && s.relayLinkSilent(n) {
			s.websockets.leave(n.Name(), func(r *forwardedSocket) bool {
				_, found := s.placer.failoverTarget(r, n.Name(), r.checkpoint)
				return found
			})
		}
	}
}

// failOver returns the cause of a failure.
func (s *signalingNode) failOver(ctx context.Context, r *forwardedSocket, lost string, c *checkpoint) string {
	var target candidate
	j := newJoining(r.room, r.peer, room.ClientOf(r.sink))
	j.Switches = true
	j.Region = r.region
	j.Checkpoint = c.State
	j.Replaces = c.Generation
	// A killed node counts as a part of the call until it is known to have ended.
	if !s.await(ctx, silenceLimit, func() (found bool) {
		s.replica.Demand(r.room)
		target, found = s.placer.failoverTarget(r, lost, c)
		if found {
			s.placer.commit(target, r.room, r.peer, forFailover)
		}
		j.Generation = s.replica.Stamp()
		return found
	}) {
		return "none of the nodes whose TURN servers the client knows can take it"
	}
	j.Standbys = without(c.Turns, target.Turn)
	select {
	case <-s.websockets.rejoin(r, target.node, j):
	case <-r.over:
	case <-ctx.Done():
	case <-time.After(failoverLimit + s.opts.Members.MaxMargin()):
		return "the client has not connected to " + target.node.Name() + " in time"
	}
	return ""
}
