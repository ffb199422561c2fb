package drain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// restartRetention is how long a quick restart makes rooms persistent. It covers a reboot. A room that has
// returned continues in memory afterwards, and a later start ends the room as any whose persistence has expired.
const restartRetention = 15 * time.Minute

// QuickDeliveryTime is how long a quick restart waits for uploads, and then for webhooks. Calls are interrupted
// meanwhile, and the next start delivers the rest. It lets a healthy receiver respond, which avoids duplicates.
const QuickDeliveryTime = 500 * time.Millisecond

// retainBatch is how many rooms wait for the disk at once, and so share one write.
const retainBatch = 256

var errNoStateFile = errors.New("the server has no state file")

// RestartsAtOnce reports whether the server can stop at once after a signal, because its next start
// brings all rooms back. Otherwise the caller drains.
func (s *Service) RestartsAtOnce(ctx context.Context) bool {
	if s.opts.Config.RestartWaits() {
		return false
	}

	interrupted := len(s.rooms.RoomsThatCannotResume())
	if !s.storeRooms(ctx, 0) {
		return false
	}
	s.opts.Logger.Info("Stopping at once. The rooms return with the next start", "rooms", s.rooms.Usage().Rooms, "stored for", restartRetention.String(),
		"rooms with clients that do not reconnect", interrupted)
	return true
}

// storeRooms reports whether this is a single server whose next start brings all rooms back. wait is how long it
// may still run. It tries once, as soon as the server is alone, so that a kill during that wait loses no room.
func (s *Service) storeRooms(ctx context.Context, wait time.Duration) bool {
	if !s.opts.Config.RestartInPlace || !s.opts.alone() {
		return false
	}

	s.storing.Do(func() {
		err := s.retainRooms(ctx, time.Now().Add(wait+restartRetention))
		s.stored = err == nil
		if err != nil && s.rooms.Usage().Rooms > 0 {
			s.opts.Logger.Warn("Cannot store the rooms for a restart. Calls may continue for FJ_DRAIN_TIMEOUT, and then end", "error", err)
		}
	})
	return s.stored
}

// retainRooms returns once all rooms are on disk.
func (s *Service) retainRooms(ctx context.Context, until time.Time) error {
	if s.opts.Store == nil {
		return errNoStateFile
	}
	// A room that counts as persistent ends without events, so none may become so while writes fail.
	err := s.opts.Store.Unwritable()
	if err != nil {
		return err
	}
	s.rooms.Drain(true) // the list would miss later rooms
	hosted := s.opts.Cluster().Hosted()
	rooms, err := hosted.List(ctx)
	if err != nil {
		return fmt.Errorf("list rooms: %w", err)
	}
	retain := room.Retain{Until: until}
	var all run.Parallel
	all.SetLimit(retainBatch)
	for _, r := range rooms {
		if r.Config.Persistent {
			continue
		}
		all.Go(func() error {
			err := hosted.Moderate(ctx, r.ID, retain)
			if errors.Is(err, room.ErrNotFound) { // it has ended since the list
				return nil
			}
			return err
		})
	}
	return all.Wait()
}
