package span

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

const (
	// confirmLimit is how long a write waits for another node. While confirmations are overdue by
	// that much, further writes wait only for confirmRetry, so that requests do not pile up. Both
	// grow with the RTT.
	confirmLimit = 2 * time.Second
	confirmRetry = 250 * time.Millisecond
	// maxConfirmMargin has a write fail before a node that is cut off counts as alone.
	maxConfirmMargin = 500 * time.Millisecond
)

// writer waits until a change is on a second node and on the disk.
type writer struct {
	*shared
	startup *startup
	overdue time.Time // since when no write has been confirmed; zero: the last one was
}

// write is replicate for a request of the backend, which also waits for this node's disk if the room is
// persistent. room.ErrNotStored.
func (s *writer) write(ctx context.Context, id room.ID, change func() error) error {
	return s.acknowledge(ctx, id, s.replicate(ctx, id, change))
}

// replicate changes a room in the replica, and returns when another node has the change.
// room.ErrUnconfirmed means that the change was made here, and may be lost with this node.
func (s *writer) replicate(ctx context.Context, id room.ID, change func() error) error {
	var err error
	var ticket replica.Ticket
	func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.wakeWaiters()
		switch err = change(); {
		case s.replica.Streams.Alone():
		case err == nil:
			ticket = s.replica.Streams.Confirm(id)
		case s.replica.Streams.Unconfirmed(id):
			// The retry of an unconfirmed write fails with "not found" or "exists", which the client would
			// take for a confirmation.
			ticket = s.replica.Streams.Reconfirm(id)
		}
	}()
	if ticket == 0 {
		return err
	}
	return cmp.Or(s.awaitConfirmation(ctx, id, ticket), err)
}

// Confirm returns room.ErrUnconfirmed while the last change of a room exists on this node only.
func (s *writer) Confirm(ctx context.Context, id room.ID) error {
	if !locked(s.shared, func() bool { return s.replica.Streams.Unconfirmed(id) }) {
		if s.leavesToOtherDisks(id) {
			return nil
		}
		return s.acknowledge(ctx, id, nil)
	}
	return s.confirmRoom(ctx, id)
}

// confirmRoom is write for changes that were made earlier.
func (s *writer) confirmRoom(ctx context.Context, id room.ID) error {
	ticket := locked(s.shared, func() replica.Ticket { return s.replica.Streams.Reconfirm(id) })
	return s.acknowledge(ctx, id, s.awaitConfirmation(ctx, id, ticket))
}

func (s *writer) awaitConfirmation(ctx context.Context, id room.ID, first replica.Ticket) error {
	began, tickets := time.Now(), []replica.Ticket{first}
	confirmed := func() bool {
		ok := s.replica.Streams.Alone()
		for _, t := range tickets {
			ok = s.replica.Streams.Confirmed(id, t) || ok
		}
		if ok {
			s.overdue = time.Time{}
		}
		return ok
	}
	rtt := locked(s.shared, s.replica.Streams.ConfirmRTT)
	limit := confirmLimit + min(2*rtt, maxConfirmMargin)
	retry := func() bool {
		if s.overdue.IsZero() || time.Since(s.overdue) > 2*limit {
			s.overdue = began
		}
		failed := ctx.Err() != nil || run.Silence(s.overdue) >= limit || run.Silence(began) >= limit
		if !failed {
			tickets = append(tickets, s.replica.Streams.Reconfirm(id))
		}
		return !failed
	}
	for !s.await(ctx, confirmRetry+rtt, confirmed) {
		if !locked(s.shared, retry) {
			s.opts.Logger.Warn("no other node has confirmed a change, so the request fails", "room_id", id)
			return fmt.Errorf("room %s: %w", id, room.ErrUnconfirmed)
		}
	}
	return nil
}

// acknowledge turns the result of a request into room.ErrNotStored unless this node's disk has the
// room's changes.
func (s *writer) acknowledge(ctx context.Context, id room.ID, result error) error {
	if result != nil && s.leavesToOtherDisks(id) {
		return result
	}
	return roomactor.AwaitStored(ctx, s.opts.Store, statestore.Records, id, result)
}

// leavesToOtherDisks reports whether this node may respond that a room exists, or is gone, although its
// own disk lacks that. Otherwise a node that cannot write would fail requests about the rooms of others.
func (s *writer) leavesToOtherDisks(id room.ID) bool {
	return s.unwritable() && locked(s.shared, func() bool { return !s.owns(id) && s.replica.StoredElsewhere() })
}

// Discard deletes a room with a generated id, whose creation has failed with room.ErrUnconfirmed or room.ErrNotStored.
func (s *writer) Discard(id room.ID) {
	_ = locked(s.shared, func() error { return s.replica.Delete(id, false) }) // if it exists
}
