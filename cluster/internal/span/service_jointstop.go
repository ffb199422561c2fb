package span

import (
	"context"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Retain makes all rooms persistent until a time, and returns when this node's disk has them. It includes
// the rooms of other owners, which may be dead, lack a disk, or still hand a room to this node.
//
// It precedes AwaitCopies. Another node ends its rooms only after that has announced this node's stop,
// and by then they are persistent there too.
func (s *Service) Retain(ctx context.Context, until time.Time) error {
	ids := locked(s.shared, func() []room.ID { return s.replica.Select("", func(room.ID, replica.Node) bool { return true }) })
	for batch := range slices.Chunk(ids, listBatch) {
		s.update(func() {
			for _, id := range batch {
				s.replica.Retain(id, until)
			}
		})

		for _, id := range batch {
			err := roomactor.AwaitStored(ctx, s.opts.Store, statestore.Records, id, nil)
			if err != nil {
				return err
			}
		}
	}

	_ = s.startup.awaitUpdates(ctx) // the rooms return from this disk even if no other has them
	return nil
}

// RelyOnOtherDisks is as in replica.Replica.
func (s *Service) RelyOnOtherDisks() { s.update(s.replica.RelyOnOtherDisks) }

// SocketsThatCannotResume counts, by room, the websockets whose media are on another node, and whose clients
// do not reconnect by themselves.
func (s *Service) SocketsThatCannotResume() map[room.ID]int {
	return s.signaling.websockets.forwardedRooms(locked(s.shared, s.members.names))
}
