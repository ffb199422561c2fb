package drain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/room"
)

// restartRetention is how long a quick restart makes rooms persistent. It covers a reboot. A room that has
// returned continues in memory afterwards, and a later start ends the room as any whose persistence has expired.
const restartRetention = 15 * time.Minute

// QuickDeliveryTime is how long a quick restart waits for uploads, and then for webhooks. Calls are interrupted
// meanwhile, and the next start delivers the rest. It lets a healthy receiver respond, which avoids duplicates.
const QuickDeliveryTime = 500 * time.Millisecond

// retainBatch is how many rooms wait for the disk at once, and so share one write.
const retainBatch = 256

// quickRestartSetting is what the log names.
const quickRestartSetting = "FJ_RESTART_IN_PLACE=all"

var errNoStateFile = errors.New("the server has no state file")

// StoreRoomsForRestart reports whether the server can stop at once after a signal, because its next start
// brings all rooms back. Otherwise the caller drains as it does without the setting.
func (s *Service) StoreRoomsForRestart(ctx context.Context) bool {
	if !s.opts.Config.RestartKeepsRooms || !s.opts.alone() {
		return false
	}
	interrupted := len(s.rooms.RoomsThatCannotResume())
	stored, err := s.retainRooms(ctx)
	if err != nil {
		s.opts.Logger.Warn("Cannot store the rooms for "+quickRestartSetting+". Calls may continue for FJ_DRAIN_TIMEOUT, and then end", "error", err)
		return false
	}
	s.opts.Logger.Info("Stopping at once. The rooms return with the next start", "rooms", stored, "stored for", restartRetention.String(),
		"rooms with clients that do not reconnect", interrupted)
	return true
}

// retainRooms returns the number of rooms once all are on disk.
func (s *Service) retainRooms(ctx context.Context) (int, error) {
	if s.opts.Store == nil {
		return 0, errNoStateFile
	}
	// A room that counts as persistent ends without events, so none may become so while writes fail.
	err := s.opts.Store.Unwritable()
	if err != nil {
		return 0, err
	}
	s.rooms.Drain(true) // the list would miss later rooms
	hosted := s.opts.Cluster().Hosted()
	rooms, err := hosted.List(ctx)
	if err != nil {
		return 0, fmt.Errorf("list rooms: %w", err)
	}
	retain := room.Retain{Until: time.Now().Add(restartRetention)}
	var all run.Parallel
	all.SetLimit(retainBatch)
	for _, r := range rooms {
		if r.Config.Persistent {
			continue
		}
		all.Go(func() error {
			err := room.Moderate(ctx, hosted, r.ID, retain)
			if errors.Is(err, room.ErrNotFound) { // it has ended since the list
				return nil
			}
			return err
		})
	}
	return len(rooms), all.Wait()
}

// suggestQuickRestart names the setting with which a single server would not wait for its rooms.
func (s *Service) suggestQuickRestart(stop *loneStop) {
	if !s.opts.Config.RestartKeepsRooms && s.opts.Store != nil && s.opts.alone() && stop.Usage().Rooms > 0 {
		s.opts.Logger.Info("This server waits for its rooms and then ends them. With " + quickRestartSetting +
			", it stops at once, and calls continue after its next start")
	}
}
