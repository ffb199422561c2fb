package drain

import (
	"context"
	"errors"
	"time"

	"github.com/fjord-media/fjord/cluster"
)

// restartRetention is how long a quick restart makes rooms persistent. It covers a reboot. A room that has
// returned continues in memory afterwards, and a later start ends the room as any whose persistence has expired.
const restartRetention = 15 * time.Minute

// QuickDeliveryTime is how long a quick restart waits for uploads, and then for webhooks. Calls are interrupted
// meanwhile, and the next start delivers the rest. It lets a healthy receiver respond, which avoids duplicates.
const QuickDeliveryTime = 500 * time.Millisecond

var errNoStateFile = errors.New("the server has no state file")

// NoteSignal begins a stop. It finds out whether the other media servers are stopping too.
func (s *Service) NoteSignal(ctx context.Context) { s.atSignal = s.joint.noteSignal(ctx) }

// JointStop is closed when all media servers are known to be stopping.
func (s *Service) JointStop() <-chan struct{} { return s.joint.found }

// Handlers serve the requests of other nodes.
func (s *Service) Handlers() cluster.Questions {
	return cluster.Questions{requestJointStop: s.joint.serve}
}

// RestartsAtOnce reports whether the server can stop at once after a signal, because no other one
// continues, and its next start brings all rooms back. Otherwise the caller drains.
func (s *Service) RestartsAtOnce(ctx context.Context) bool {
	if s.opts.Config.RestartWaits() || !s.joint.isLast() {
		return false
	}

	interrupted := len(s.rooms.cannotResume())
	if !s.storeRooms(ctx, 0) {
		return false
	}
	s.opts.Logger.Info("Stopping at once. The rooms return with the next start", "rooms", s.rooms.Usage().Rooms, "stored for", restartRetention.String(),
		"rooms with clients that do not reconnect", interrupted)
	return true
}

// AwaitSignals lets a node that does not drain learn of a joint stop, whose signals never arrive at the same
// instant. It waits only if that could save a room.
func (s *Service) AwaitSignals(ctx context.Context) {
	canStore := s.opts.Config.RestartInPlace && s.opts.Store != nil
	othersMayStop := s.atSignal.staying > 0 && s.atSignal.unknown+s.atSignal.silent == 0
	if s.opts.Spans || !canStore || !othersMayStop || s.rooms.Usage().Rooms == 0 {
		return
	}

	s.rooms.Drain(true)
	select {
	case <-s.joint.found:
	case <-ctx.Done():
	case <-time.After(SignalWait):
	}
}

// KeepRooms is the last chance to store the rooms of a server that has got a signal, and precedes their end.
// A node that drains or is silent was worth the wait, but does not count as staying any longer.
//
// It reports whether the rooms are stored, and no other node will report them as crashed.
func (s *Service) KeepRooms(ctx context.Context) (unnoticed bool) {
	s.joint.signalled.Store(true) // a signal during the start has not reached NoteSignal

	if !s.opts.Config.RestartInPlace {
		return false
	}
	last := s.joint.isLast() || s.joint.tell(ctx, stopNotice{}).noneServes()
	if !last || !s.storeRooms(ctx, 0) {
		return false
	}

	s.joint.tell(ctx, stopNotice{Joint: true, Stored: true})
	return !s.opts.Cluster().AnyCutOff()
}

// storeRooms reports whether the next start brings all rooms back. wait is how long the server may still run.
// It tries once, as soon as the server is the last, so that a kill during that wait loses no room.
func (s *Service) storeRooms(ctx context.Context, wait time.Duration) bool {
	if !s.opts.Config.RestartInPlace {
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
	return s.opts.Cluster().RetainRooms(ctx, until)
}
