package span

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/room"
)

// Clients take "not found" for final. So a node waits for news that a token may have overtaken,
// and after its start for the rooms of the others.
const (
	newsWait  = time.Second
	startWait = 5 * time.Second
)

// joining is a websocket that wants to be a peer's connection.
type joining struct {
	Room       room.ID
	Peer       string
	Generation replica.Stamp
	ClientID   string
}

// Join takes a peer's websocket to its seat, wherever that is: this node is its door.
func (s *Service) Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	var failed []replica.Node
	for {
		p, err := s.awaitPeer(ctx, id, peer)
		if err != nil {
			return nil, err
		}
		s.mu.Lock()
		s.replica.Demand(id)
		seat, found := s.seatOf(id, p, sink, failed)
		j := joining{Room: id, Peer: peer, Generation: s.replica.Stamp(), ClientID: room.ClientID(sink)}
		s.mu.Unlock()
		var session room.PeerSession
		switch {
		case !found:
			return nil, fmt.Errorf("room %s: no node takes the peer: %w", id, room.ErrUnreachable)
		case seat == s.opts.Self:
			session, err = s.seat(ctx, j, sink)
		default:
			session, err = s.doors.open(ctx, seat.Name(), j, sink)
		}
		if !errors.Is(err, room.ErrUnreachable) && !errors.Is(err, room.ErrDraining) {
			return session, err
		}
		failed = append(failed, seat)
	}
}

func (s *Service) awaitPeer(ctx context.Context, id room.ID, peer string) (p replica.Peer, err error) {
	s.await(ctx, max(newsWait, startWait-time.Since(s.started)), func() bool {
		p, err = s.replica.Peer(id, peer)
		return err == nil
	})
	return p, err
}

// seatOf is where a websocket goes. s.mu is held.
func (s *Service) seatOf(id room.ID, p replica.Peer, sink room.PeerSink, failed []replica.Node) (replica.Node, bool) {
	if _, overHTTP := sink.(room.OneOffer); overHTTP {
		return s.opts.Self, len(failed) == 0
	}
	// Only the seat can tell whether the connection that it has is alive.
	seat := p.Presence.Seat
	if _, heard := s.members.heard[seat]; p.Presence.Connected && (heard || seat == s.opts.Self) && !slices.Contains(failed, seat) {
		return seat, true
	}
	c, found := s.seatFor(id, failed)
	return c.node, found
}

// seat joins a websocket, of this node or another, to the media of this one.
func (s *Service) seat(ctx context.Context, j joining, sink room.PeerSink) (room.PeerSession, error) {
	record, err := s.awaitPeer(ctx, j.Room, j.Peer)
	if err != nil {
		return nil, err
	}
	c := &connection{PeerSink: sink, generation: j.Generation}
	p := s.reserve(j, c)
	session, err := s.connect(ctx, p, record, c)
	s.settle(p, j.Peer, c, session)
	if errors.Is(err, room.ErrNotFound) && s.Has(j.Room) { // only the part has ended
		err = room.ErrUnreachable
	}
	if _, once := sink.(room.OneOffer); once && err == nil { // it cannot be told of tracks later
		s.await(ctx, newsWait, func() bool { return s.opts.Relay.Synced(string(j.Room)) })
	}
	return session, err
}

// reserve keeps the room's part, and the peer in it, until settle.
func (s *Service) reserve(j joining, c *connection) *part {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.partOf(j.Room)
	p.joining[j.Peer] = append(p.joining[j.Peer], c)
	return p
}

func (s *Service) settle(p *part, peer string, c *connection, session room.PeerSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.joining[peer] = slices.DeleteFunc(p.joining[peer], func(o *connection) bool { return o == c }); len(p.joining[peer]) == 0 {
		delete(p.joining, peer)
	}
	if session != nil {
		p.connections[peer] = c
	}
	s.schedule(p.id)
}

func (s *Service) connect(ctx context.Context, p *part, record replica.Peer, c *connection) (room.PeerSession, error) {
	p.work.Lock()
	err := s.reconcile(ctx, p)
	p.work.Unlock()
	if err != nil {
		return nil, err
	}
	var sink room.PeerSink = c
	if once, ok := c.PeerSink.(room.OneOffer); ok {
		sink = oneOfferConnection{c, once}
	}
	return s.opts.Local.Join(ctx, p.id, record.ID, sink)
}
