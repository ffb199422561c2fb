package delivery

import (
	"sync"

	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
)

// suspensions decides whether the backend is notified that a persistent room which does not span stops and
// returns. A room's return is reported exactly if its stop was.
type suspensions struct {
	mu            sync.Mutex
	stopsQuietly  bool             // this run
	startsQuietly bool             // the previous run has stopped quietly
	reported      map[room.ID]bool // the rooms whose stop was reported nevertheless, as by an earlier drain
}

// startQuietly takes the rooms that the log shows as crashed.
func (s *suspensions) startQuietly(crashed notification.Crashed) {
	s.startsQuietly, s.reported = true, map[room.ID]bool{}
	for id := range crashed {
		s.reported[room.ID(id)] = true
	}
}

func (s *suspensions) stopQuietly() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopsQuietly = true
}

func (s *suspensions) returnsQuietly(id room.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.startsQuietly && !s.reported[id]
}

// endsQuietly notes a stop that is reported.
func (s *suspensions) endsQuietly(id room.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.startsQuietly && !s.stopsQuietly {
		s.reported[id] = true
	}
	return s.stopsQuietly
}

// StopQuietly precedes the end of rooms that are all stored, and that no other node will report as crashed.
func (s *Service) StopQuietly() {
	if s.opts.Config.Dist.Enabled {
		s.previous.suspensions.stopQuietly()
		s.events.log.SetStopNote(stopSuspended)
	}
}

// SuspendedQuietly is roomactor.LocalOptions.SuspendedQuietly. A node without distribution reports no suspension.
func (s *Service) SuspendedQuietly(id room.ID) bool {
	return !s.opts.Config.Dist.Enabled || s.previous.suspensions.returnsQuietly(id)
}

// PublishSuspension is roomactor.LocalOptions.QuietEvents.
func (s *Service) PublishSuspension(e room.Event) {
	var quiet bool
	switch e.(type) {
	case room.PeerDeleted, room.RoomCrashed:
		quiet = !s.opts.Config.Dist.Enabled || s.previous.suspensions.endsQuietly(e.Room())
	default:
		quiet = s.SuspendedQuietly(e.Room())
	}

	if quiet {
		s.opts.Bus.PublishQuietly(e)
	} else {
		s.opts.Bus.Publish(e)
	}
}
