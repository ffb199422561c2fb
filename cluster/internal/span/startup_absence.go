package span

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

const startWait = 5 * time.Second

// absenceLimit is how long, on a LAN, the other nodes have to show that a peer does not exist.
const absenceLimit = 3 * time.Second

// awaitPeer reads the peer of a token, which may have overtaken the peer's record.
//
// Clients take "not found" as final, so it needs a tombstone of the peer or a response from every
// node. A response follows the node's earlier updates. A heartbeat proves nothing, because it may
// have been queued since before the peer was added.
func (s *startup) awaitPeer(ctx context.Context, id room.ID, peer string) (p replica.Peer, err error) {
	if err := s.AwaitReady(ctx); err != nil {
		return p, err
	}
	began, deleted := time.Now(), false
	found := func() bool {
		p, err = s.replica.Peer(id, peer)
		deleted = s.replica.Tombstones.Deleted(id, peer)
		return err == nil
	}
	// A tombstone of the room is not enough, because its id may be in use again.
	gone := func() bool { return deleted && errors.Is(err, room.ErrPeerNotFound) }
	var asked replica.Ticket
	settled := func() bool {
		if found() || !gone() {
			return err == nil
		}
		if asked == 0 { // a guest's token may have added its peer again on another node
			asked = s.replica.Streams.Ping()
		}
		_, missing := s.replica.Streams.Responses(asked)
		return missing == 0 && time.Since(s.started) >= startWait
	}
	if s.await(ctx, max(newsWait, startWait-time.Since(s.started)), settled) || gone() {
		return p, err
	}
	ping, complete := locked(s.shared, s.replica.Streams.Ping), false
	responded := s.await(ctx, absenceLimit+s.opts.Members.MaxMargin(), func() bool {
		_, missing := s.replica.Streams.Responses(ping)
		complete, _ = s.replica.Streams.CaughtUp()
		return found() || missing == 0
	})
	if err == nil || responded && (deleted || complete && !anySilent(s.opts.Members, began)) {
		return p, err
	}
	return p, fmt.Errorf("room %s: a node that may know the peer does not respond: %w", id, room.ErrUnreachable)
}

// anySilent reports whether a spanning node that is not dead is suspect, or has sent nothing since a time.
func anySilent(members *membership.Registry, since time.Time) bool {
	return len(members.Select(func(n *membership.Node) bool {
		return n.Spans && n.State() < membership.Dead && (!n.Responsive || n.HeardAt.Before(since))
	})) > 0
}

// awaitUpdates returns when this node and all responsive ones have each other's earlier changes.
func (s *startup) awaitUpdates(ctx context.Context) error {
	ping := locked(s.shared, s.replica.Streams.Ping)
	if !s.await(ctx, absenceLimit+s.opts.Members.MaxMargin(), func() bool {
		_, missing := s.replica.Streams.Responses(ping)
		complete, _ := s.replica.Streams.CaughtUp()
		return missing == 0 && complete
	}) {
		return fmt.Errorf("a node has not sent its changes: %w", room.ErrUnreachable)
	}
	return nil
}
