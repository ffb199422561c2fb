package span

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/closereason"
)

// hasWarned reports whether a peer's next websocket belongs on another node. s.mu is held.
func (s *mediaNode) hasWarned(id room.ID, peer string) bool {
	p := s.parts[id]
	return s.moving && p != nil && p.connections[peer] != nil && p.connections[peer].suggested != ""
}

// hasArrivals is called with s.mu held.
func (s *mediaNode) hasArrivals() bool {
	for _, p := range s.parts {
		for _, joining := range p.joining {
			if slices.ContainsFunc(joining, (*connection).Arrives) {
				return true
			}
		}
	}
	return false
}

var errSuperseded = errors.New("the peer has connected again since this move began, or another move has begun")

// supersedes is true for a move whose request or last step has waited out a pause. It must not replace the move
// or the connection that followed it, because the records keep only the later one. A websocket that has not
// joined yet does not count, because it can resume the moved session. Service.mu is held.
func (p *part) supersedes(peer string, move *connection) bool {
	isLater := func(c *connection) bool { return c.generation.Compare(move.generation) > 0 }
	if current := p.connections[peer]; current != nil && isLater(current) {
		return true
	}

	return slices.ContainsFunc(p.joining[peer], func(c *connection) bool { return isLater(c) && (c.arrives || c.recorded) })
}

// admit takes over a connection.
func (s *mediaNode) admit(ctx context.Context, from string, r moveRequest, sink room.PeerSink) (session room.PeerSession, err error) {
	record, err := s.startup.awaitPeer(ctx, r.Room, r.Peer)
	if err != nil {
		return nil, err
	}
	c := s.newConnection(r.joining, record, sink)
	c.arrives, c.resumes, c.standbys = true, r.SignalingNode == "", r.Standbys
	p, err := s.reserve(r.joining, c)
	if err != nil {
		return nil, err
	}
	defer func() { s.settle(p, r.Peer, c, session) }()
	err = s.lockAndReconcile(ctx, p)
	if err != nil {
		return nil, err
	}
	// The moved connection needs the room's tracks from the other nodes.
	s.await(ctx, newsWait+s.opts.Members.MaxMargin(), func() bool { return s.opts.Relay.Synced(string(r.Room)) })
	superseded := func() bool { return p.supersedes(r.Peer, c) }
	if locked(s.shared, superseded) {
		return nil, errSuperseded
	}
	err = s.opts.Relay.Admit(ctx, string(r.Room), r.Peer, from, r.ID, r.Offer, func() (err error) {
		if locked(s.shared, superseded) {
			return errSuperseded
		}

		session, err = s.opts.Local.Join(ctx, r.Room, r.Peer, c)
		return err
	})
	return session, err
}

func (s *mediaNode) lockAndReconcile(ctx context.Context, p *part) error {
	p.work.Lock()
	defer p.work.Unlock()
	return s.reconcile(ctx, p)
}

// absentSocket stands for the websocket that a client is about to open.
type absentSocket struct{ client room.Client }

func (absentSocket) Send([]byte) {}

func (absentSocket) Close(int, string) {}

func (a absentSocket) Client() room.Client { return a.client }

// interrupt has the clients of a part reconnect, without reporting them as disconnected. s.mu is held.
func (s *mediaNode) interrupt(p *part) {
	for peer, c := range p.connections {
		s.replica.Interrupt(p.id, peer, time.Now())
		if c.endsBecause(room.NodeLost); !c.followsWarnings() || len(p.joining[peer]) > 0 {
			c.Close(closeRestart, s.placer.reconnectReason(p, c))
		}
	}
	for _, sockets := range p.joining {
		for _, c := range sockets {
			c.interrupted = true
			c.endsBecause(room.NodeLost)
			c.Close(closeRestart, closereason.NodeLost)
		}
	}
	s.schedule(p.id)
}
