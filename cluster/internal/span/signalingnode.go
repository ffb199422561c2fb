package span

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/room"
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

// Join takes a peer's websocket to its media node. This node is its signaling node.
// room.ErrUnreachable and room.ErrDraining mean that the client should reconnect.
func (s *signalingNode) Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	ticket := admit.TicketOf(sink)
	if locked(s.shared, func() bool { return s.refuses(ticket) || s.media.hasWarned(id, peer) }) {
		return nil, fmt.Errorf("room %s: %w", id, room.ErrDraining)
	}
	client := room.ClientOf(sink)
	var failed, declined []replica.Node
	for {
		p, err := s.startup.awaitPeer(ctx, id, peer)
		if err != nil {
			return nil, err
		}
		err = p.MayJoin(client.Agent, ticket, time.Now())
		if err != nil {
			return nil, fmt.Errorf("room %s: %w", id, err)
		}
		// The client may know before this node that its connection has moved.
		moved := p.Presence.Target != "" && (!ticket.JoinsMove || len(failed) > 0)
		if moved && p.Presence.Connected && !p.Presence.Interrupted && !locked(s.shared, func() bool { return s.replica.Lost(p.Presence.Seat) }) {
			s.await(ctx, moveWait+s.opts.Members.MaxMargin(), func() bool {
				p, _ = s.replica.Peer(id, peer)
				return p.Presence.Target == ""
			})
		}
		// Silence from before the peer connected means nothing, because a node without media pings rarely.
		settled := time.Since(time.UnixMilli(p.Presence.Since)) > silenceLimit
		seat, holder := p.Presence.Seat, locked(s.shared, func() replica.Node { return s.sessionHolder(p) })
		waits := ticket.OnlyResumes() && holder != "" && !slices.Contains(failed, holder)
		if !waits && p.Presence.Resumes && client.ID != "" && settled && s.relayLinkSilent(seat) {
			failed = append(failed, seat) // its heartbeats take longer to show that
		}
		var mediaNode replica.Node
		j := newJoining(id, peer, client)
		j.Evicts, j.Continues = ticket.Replaces(p.Session.Value), waits
		// After a failure, the nodes need a moment to agree on which of them are left.
		if !s.await(ctx, takeoverWait, func() (found bool) {
			s.replica.Demand(id)
			if waits {
				mediaNode, found, j.Region = holder, true, s.placer.regionOf(p, client)
			} else {
				mediaNode, found = s.placer.mediaNodeOf(&j, p, client, failed, declined)
			}
			j.Generation = s.replica.Stamp()
			return found
		}) {
			return nil, fmt.Errorf("room %s: no node takes the peer: %w", id, room.ErrUnreachable)
		}
		var session room.PeerSession
		if mediaNode == s.opts.Self {
			session, err = s.media.joinMedia(ctx, j, sink)
		} else {
			late := locked(s.shared, func() bool { return s.isLate(ticket, p) })
			session, err = s.websockets.open(ctx, mediaNode.Name(), j, sink, joinTerms{waits: waits, late: late, at: time.Now()})
		}
		if err == nil {
			s.update(func() {
				s.replica.SetSession(id, peer, ticket.Session)
				if ticket.JoinsMove {
					s.resumedAt = time.Now()
				}
			})
		}
		if errors.Is(err, errFull) && j.Optional {
			declined = append(declined, mediaNode)
			continue
		}
		if !errors.Is(err, room.ErrUnreachable) && !errors.Is(err, room.ErrDraining) {
			return session, err
		}
		// Evacuate ends the attempts in progress. Another media node would replace a session that the client can still resume.
		if locked(s.shared, func() bool { return s.evacuated && !ticket.Starts || s.left }) {
			return nil, fmt.Errorf("room %s: %w", id, room.ErrDraining)
		}
		failed = append(failed, mediaNode)
	}
}

// sessionWait is how long a media node may be silent before the clients that can only resume give up their sessions.
// It covers a pause of 5 s, the heartbeat before it, and a distant node's response.
const sessionWait = 5*time.Second + 2*beatPeriod

// sessionHolder is the other node that has a peer's media, if it runs or may be only paused. Once the source
// of a move has exited, that is the target, whose report this node may have missed. s.mu is held.
func (s *signalingNode) sessionHolder(p replica.Peer) replica.Node {
	holder := p.Presence.Seat
	if holder != s.opts.Self && (s.members.byName[holder.Name()] == nil || s.Ended(holder)) {
		holder = p.Presence.Target
	} else if p.Presence.Interrupted {
		return ""
	}
	if m := s.members.byName[holder.Name()]; !p.Presence.Connected || m == nil || m.node != holder || s.Ended(holder) || !m.mayRun() {
		return ""
	}
	return holder
}

// refuses is true for a client that does not retry only if its websocket cannot be passed on, because such
// a client may come before the balancer knows of a drain. s.mu is held.
func (s *signalingNode) refuses(ticket admit.Ticket) bool {
	if ticket.Retries() {
		return s.refusesClients()
	}
	return s.left || s.stopping && !s.hasSuccessor()
}

// isLate reports whether a session has begun after this node began to refuse other clients. s.mu is held.
func (s *signalingNode) isLate(ticket admit.Ticket, p replica.Peer) bool {
	return !ticket.Retries() && s.refusesClients() && (ticket.Starts || time.UnixMilli(p.Presence.Since).After(s.servedAt))
}

// refusesClients is true for a draining node only if its clients can reach another one. s.mu is held.
func (s *signalingNode) refusesClients() bool {
	return s.stopping || s.Draining() && s.opts.PeerHost != "" && s.hasSuccessor()
}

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
