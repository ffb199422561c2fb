package span

import (
	"context"
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/internal/room"
)

// Deleted reports whether the replica has a tombstone of a room.
func (s *writer) Deleted(id room.ID) bool {
	return locked(s.shared, func() bool { return s.replica.Tombstones.Deleted(id, "") })
}

// DeleteUnknown precedes the response "not found" to the deletion of a room, or of its peer. While a
// node is absent, it leaves a tombstone for what that node may have created.
func (s *writer) DeleteUnknown(ctx context.Context, id room.ID, peer string) error {
	absent := s.anyAbsent()
	if err := s.startup.awaitUpdates(ctx); err != nil { // a node may be falling silent, or may have just returned
		return err
	}
	exists := fmt.Errorf("room %s has changed during the request: %w", id, room.ErrUnreachable)
	if locked(s.shared, func() bool { return s.replica.Knows(id, peer) }) {
		return exists
	}
	if !absent && !s.anyAbsent() {
		return nil
	}
	err := s.write(ctx, id, func() error {
		if peer == "" {
			return s.replica.DeleteUnknown(id)
		}
		return s.replica.DeleteUnknownPeer(id, peer)
	})
	if errors.Is(err, room.ErrExists) {
		return exists
	}
	if err != nil {
		return err
	}
	// A node whose clock is behind must have the tombstone before it creates the next room with this id.
	return s.startup.awaitUpdates(ctx)
}

// DeleteTwin follows the deletion of a room. While a node is absent, it also ends the room that the other side
// of a network partition may have created under that id.
func (s *writer) DeleteTwin(id room.ID) {
	if s.anyAbsent() {
		_ = locked(s.shared, func() error { return s.replica.DeleteUnknown(id) }) // unless it has been created again
	}
}
