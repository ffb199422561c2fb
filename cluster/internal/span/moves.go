package span

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/closereason"
)

const (
	moveRetry = 2 * time.Second
	// recoveryTime is how long a client gets after a pause to resume, and to restart ICE.
	recoveryTime = time.Second
	// stopAttempts is the number of failed moves after which a stop no longer waits for a client.
	stopAttempts = 2
	// redirectPeriod spares a client that cannot reach another node, and so comes back.
	redirectPeriod = 30 * time.Second
	// moveWait is how long the records may take to show that a move is over.
	moveWait = time.Second
	// moveStall is how long a node that stops waits while no move runs or ends.
	moveStall = 5 * time.Second
	// slowMove is when a move leaves the window, so that slow and dead clients do not delay the others.
	slowMove = 4 * time.Second
	// stallLimit replaces room.ResumeSilence for a client whose websocket the cluster has closed. Its
	// silence is then the only sign that it is gone, and a busy device stalls for seconds.
	stallLimit = 10 * time.Second
)

// mover is the part of a Relay that carries calls through changes of their media nodes.
type mover interface {
	messenger
	// Expect names the peers of a room whose tracks are kept while their media are interrupted.
	Expect(room string, peers map[string]bool)
	// SetLeaveReason precedes the Expect that no longer names a peer.
	SetLeaveReason(room, peer, reason string)
	// SetLastMetadata follows SetLeaveReason for a peer that has left by its own choice.
	SetLastMetadata(room, peer string, metadata json.RawMessage)
	// Speakers names the endpoints of a room that have spoken recently, or share a screen.
	Speakers(room string) []string
	// TurnServers describes those of this node, without credentials.
	TurnServers() string
	// Move hands a peer's connection to another node. begin must have Admit called there, with the same
	// id and its argument. pause must return when the client's events have stopped, unless it resumes.
	// Admit calls join when the connection is ready to be joined. Both block until the move is over.
	// The error of Move is context.DeadlineExceeded if the other node was too slow.
	Move(ctx context.Context, room, peer, node, id string, begin func(offer string), pause func() error) error
	Admit(ctx context.Context, room, peer, node, id, offer string, join func() error) error
}

// moveRequest asks a node to take over a peer's connection.
type moveRequest struct {
	joining
	ID, Offer string
	// For a websocket that stays where it is.
	SignalingNode string `json:",omitzero"`
	Socket        uint64 `json:",omitzero"`
}

// Moves counts the peers that a node has moved to others.
type Moves struct {
	Moved, Failed int
}

// moves hands this node's connections to other media nodes. It is guarded by shared.mu.
type moves struct {
	*shared
	placer    *placer
	media     *mediaNode
	signaling *signalingNode
	beat      func(time.Time)

	Moves
	running     int
	slow        int // of those; see slowMove
	window      moveWindow
	redirected  map[string]time.Time // by peer
	nextReturns time.Time
	speakers    map[room.ID][]string
	speakersAt  time.Time
}

// room is how many more moves may begin.
func (m *moves) room() int { return m.window.size() - (m.running - m.slow) }

// BeginMoves drains this node. It moves the connections of clients that can resume to other nodes,
// and then their websockets. It goes on until the drain is taken back.
func (s *moves) BeginMoves() {
	s.opts.Local.Drain(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeWaiters()
	s.moving, s.redirected = true, map[string]time.Time{}
	for name, m := range s.members.byName {
		if key := m.refusedKey(s.opts.TokenKeys); key != "" {
			s.opts.Logger.Warn("no client is moved to a node that would refuse its token: "+key+" differs", "node", name)
		}
	}
	for _, p := range s.media.parts {
		p.forgetWarnings()
	}
	s.beat(time.Now())
	s.startMoves(time.Now())
}

// AwaitMoves returns when no peer is left that can be moved. That includes peers that are moving here,
// because their old node may have stopped sending already. It gives up after limit, or moveStall without a move.
func (s *moves) AwaitMoves(ctx context.Context, limit time.Duration) {
	defer s.moveWebsockets()
	deadline := time.Now().Add(limit)
	for {
		finished := s.awaitWhileMoving(ctx, time.Until(deadline), s.allMoved)
		if !finished {
			s.opts.Logger.Warn("not all peers have moved in time, so the rest must join again: set FJ_DRAIN_TIMEOUT to wait longer", "limit", limit,
				"limit_without_progress", moveStall)
		}
		s.await(ctx, admit.ResumeTime, func() bool { return time.Since(s.signaling.resumedAt) >= admit.ResumeTime })
		// A move may have begun during that wait, and the exit would end its session.
		if !finished || locked(s.shared, s.allMoved) {
			return
		}
	}
}

// allMoved is called with s.mu held.
func (s *moves) allMoved() bool {
	if s.media.hasArrivals() {
		return false
	}
	for _, p := range s.media.parts {
		for _, c := range p.connections {
			if c.target != "" {
				return false
			}
			if !s.moving || !c.movable() && !c.followsWarnings() || c.moveFailures >= stopAttempts {
				continue
			}
			if _, found := s.placer.moveTarget(p, c); found || s.placer.expectsTarget(c) {
				return false
			}
		}
	}
	return true
}

// awaitWhileMoving is await, which also ends when no move from or to this node has run for moveStall.
func (s *moves) awaitWhileMoving(ctx context.Context, limit time.Duration, holds func() bool) (finished bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for progress := true; progress && !finished && ctx.Err() == nil; {
		before := locked(s.shared, func() Moves { return s.Moves })
		progress = s.await(ctx, moveStall, func() bool {
			finished = holds()
			return finished || s.Moved > before.Moved
		})
		progress = progress || locked(s.shared, func() bool { return s.running > 0 || s.Failed > before.Failed || s.media.hasArrivals() })
	}
	return finished
}

// startMoves begins as many moves as the window allows, after BeginMoves. It is called with s.mu held, at each
// tick and after each move.
func (s *moves) startMoves(now time.Time) {
	if s.moving = s.moving && s.Draining(); !s.moving || s.stopping {
		return
	}
	for p, peer := range s.order(s.media.parts, s.opts.Relay.Speakers, now) {
		if s.room() <= 0 {
			return
		}
		c := p.connections[peer]
		if c != nil && c.followsWarnings() {
			s.warnAgent(p, c)
		}
		if c == nil || !c.movable() || c.target != "" || s.placer.backsOff(c, now) || s.replica.Interrupted(p.id, peer) {
			continue
		}
		target, found := s.placer.moveTarget(p, c)
		if found && !s.placer.trunkResumes(target.node, now) && !s.placer.recoversFromPause(c, target.node, now) {
			p.moveTarget, p.moveRegion = target.node, c.region
			s.startMove(p, peer, c, target, forDrain)
		}
	}
}

// order yields the speakers of all rooms, and then all peers. If time runs out, a listener's rejoin
// interrupts only that listener.
func (m *moves) order(parts map[room.ID]*part, speakers func(room string) []string, now time.Time) iter.Seq2[*part, string] {
	if now.Sub(m.speakersAt) >= time.Second {
		m.speakers, m.speakersAt = map[room.ID][]string{}, now
		for id := range parts {
			m.speakers[id] = speakers(string(id))
		}
	}
	return func(yield func(*part, string) bool) {
		for id, p := range parts {
			for _, peer := range m.speakers[id] {
				if !yield(p, peer) {
					return
				}
			}
		}
		for _, p := range parts {
			for peer := range p.connections {
				if !yield(p, peer) {
					return
				}
			}
		}
	}
}

// startMove is called with s.mu held.
func (s *moves) startMove(p *part, peer string, c *connection, target candidate, why purpose) {
	c.target, c.targetAddress = target.node, s.addressHint(target.Address)
	s.running++
	s.placer.commit(target, p.id, peer, why)
	s.replica.SetTarget(p.id, peer, target.node)
	request := moveRequest{joining: newJoining(p.id, peer, c.client), ID: rand.Text()}
	request.Generation, request.Region = s.replica.Stamp(), c.region
	if c.switching = nil; !c.resumes {
		c.switching, request.Switches = c.switchable, true
		request.SignalingNode, request.Socket = c.switching.key.node, c.switching.key.number
		request.Standbys = without(c.knownTurns(), target.Turn)
	}
	s.opts.Group.Go("move", func(ctx context.Context) error { s.move(ctx, p, c, target.node, request, why); return nil })
}

// move runs one move on the old media node; mediaNode.admit is the target's side. After a success it closes the
// websocket, and after a failure the peer stays here.
func (s *moves) move(ctx context.Context, p *part, c *connection, target replica.Node, r moveRequest, why purpose) {
	begin := func(offer string) {
		request := r
		request.Offer = offer
		s.links.send(envelope{Move: &request}, target.Name())
	}
	slow := run.Timer(slowMove, run.EndNode, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.wakeWaiters()
		s.slow++
	})
	pause := func() error {
		if !r.Switches {
			return nil
		}
		return c.switchable.pause(ctx, target.Name())
	}
	err := s.opts.Group.Try("move", func() error { return s.opts.Relay.Move(ctx, string(r.Room), r.Peer, target.Name(), r.ID, begin, pause) })
	if err != nil && r.Switches {
		c.switchable.send(toSignalingNode{Switch: new(false)})
	}
	if err == nil {
		_ = run.Item("move of peer", r.Peer, func() { s.awaitArrival(ctx, p, r.Peer, c, target) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeWaiters()
	s.running--
	if !slow.Stop() {
		s.slow--
	}
	s.window.finished(err)
	current := p.connections[r.Peer] // the client may have resumed here meanwhile
	switch {
	case err == nil:
		s.Moved++
		if current != nil {
			s.replica.Interrupt(r.Room, r.Peer, time.Now())
			current.switching = nil // the target may not have the connection
			current.closeMoved()
			s.media.schedule(r.Room)
		}
	case current != nil && why == forReturn: // its backoff must not delay a later drain
		s.Failed++
		s.opts.Logger.Warn("a peer was not moved back to its region", "room_id", r.Room, "peer_id", r.Peer, "node", target.Name(), "reason", err,
			"attempts_left", returnAttempts-c.returns)
		current.target = ""
		s.replica.SetTarget(r.Room, r.Peer, "")
	case current != nil:
		s.Failed++
		backoff := moveRetry << min(c.moveFailures, 4)
		s.opts.Logger.Warn("a peer was not moved and stays on this node", "room_id", r.Room, "peer_id", r.Peer, "node", target.Name(), "reason", err,
			"backoff", backoff)
		current.target, current.moveAfter, current.moveFailures = "", time.Now().Add(backoff), c.moveFailures+1
		current.failedTarget, p.moveTarget = target, ""
		if errors.Is(err, admit.ErrSilent) { // a retry would only prolong a stop
			current.moveFailures = max(current.moveFailures, stopAttempts)
		}
		s.replica.SetTarget(r.Room, r.Peer, "")
	}
	s.startMoves(time.Now())
}

// awaitArrival waits until the records place a connection on the target, so that plan has closed its websocket.
// A resume before that would be sent here, and replace the session that has moved.
func (s *moves) awaitArrival(ctx context.Context, p *part, peer string, c *connection, target replica.Node) {
	limit := 2*moveWait + s.opts.Members.MaxMargin()
	reporters := locked(s.shared, func() []replica.Node { return s.reportersOf(p.id, c, target) })
	if s.await(ctx, limit, func() bool { return p.connections[peer] == nil }) {
		return
	}
	mayBePaused := func(n replica.Node) bool {
		m := s.members.byName[n.Name()]
		return m != nil && !s.Ended(n) && m.mayRun() && time.Since(m.quietAt) <= limit
	}
	s.await(ctx, sessionWait, func() bool { return p.connections[peer] == nil || !slices.ContainsFunc(reporters, mayBePaused) })
}

// reportersOf lists the nodes whose pause delays the record of a move, and for which the client should wait. The
// media do not need the room's owner, so waiting for it interrupts nothing. They do need the target, so only a
// client that cannot join again waits for that. s.mu is held.
func (s *moves) reportersOf(id room.ID, c *connection, target replica.Node) (nodes []replica.Node) {
	if owner, _ := s.replica.Home(id); c.resumes && owner != target {
		nodes = append(nodes, owner)
	}
	if waitsOutPause(c.client) {
		nodes = append(nodes, target)
	}
	return nodes
}

// moveWebsockets redirects the clients that can resume, and whose media are on another node, to that node.
func (s *moves) moveWebsockets() {
	if !locked(s.shared, func() bool { return s.moving }) {
		return
	}
	for key, socket := range s.signaling.websockets.resumingSockets() {
		address, moves := s.planRedirect(key.node, socket.room, socket.peer)
		if moves {
			s.signaling.websockets.redirect(socket, closereason.MovedTo(address))
		}
	}
}

// planRedirect reports whether a peer's websocket should move to its media node now, and records that it does.
func (s *moves) planRedirect(mediaNode string, id room.ID, peer string) (address string, moves bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	record, _ := s.replica.Peer(id, peer)
	at := s.members.byName[mediaNode]
	moves = at != nil && !at.Draining && at.refusedKey(s.opts.TokenKeys) == "" && record.Presence.Target == "" && time.Since(s.redirected[peer]) > redirectPeriod
	if moves {
		address, s.redirected[peer] = s.addressHint(at.Address), time.Now()
	}
	return address, moves
}

func (s *moves) takeMoveRequest(from string, r moveRequest) {
	admit := func(ctx context.Context, sink room.PeerSink) (room.PeerSession, error) {
		session, err := s.media.admit(ctx, from, r, sink)
		if err != nil {
			s.opts.Logger.Info("a peer was not moved to this node", "room_id", r.Room, "peer_id", r.Peer, "node", from, "reason", err)
		}
		return session, err
	}
	if r.SignalingNode == "" {
		client := r.client()
		client.ResumeGrace = max(client.ResumeGrace, stallLimit)
		s.opts.Group.GoOwned("admit", nil, func(ctx context.Context) error {
			if session, err := admit(ctx, absentSocket{client}); err == nil {
				session.Gone(room.NodeLost) // until the client resumes
			}
			return nil
		})
		return
	}
	s.signaling.websockets.mu.Lock()
	defer s.signaling.websockets.mu.Unlock()
	s.signaling.websockets.serve(socketKey{r.SignalingNode, r.Socket}, r.joining, func(ctx context.Context, socket *remoteSocket) (room.PeerSession, error) {
		return admit(ctx, socket)
	})
}
