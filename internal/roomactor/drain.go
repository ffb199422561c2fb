package roomactor

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/internal/base/actor"
)

// Drain has Create refuse new rooms with ErrDraining (or accept them again).
// Existing rooms continue, and the persistent rooms that StopAll has ended return.
func (l *Local) Drain(on bool) {
	if !on && l.store != nil && l.stopped.Load() {
		l.resume()
	}
	if l.draining.Store(on); !on {
		l.stopped.Store(false)
	}
}

// refuses admits parts during a drain, because their rooms are not new.
func (l *Local) refuses(e *entry) bool { return l.stopped.Load() || l.draining.Load() && !e.isPart }

// Draining says whether new rooms are refused.
func (l *Local) Draining() bool { return l.draining.Load() }

// Stopped is true from StopAll until the drain is taken back.
func (l *Local) Stopped() bool { return l.stopped.Load() }

// StopAll drains the node and ends all rooms, each with RoomCrashed if
// crashed (what peers of the original see when a node stops), else with
// RoomDeleted. It returns when the last one has ended or, with an error that
// says how many are left, when ctx is done. Persistent rooms stay in the state file.
func (l *Local) StopAll(ctx context.Context, crashed bool) error {
	l.stopping.Lock()
	defer l.stopping.Unlock()
	reason := actor.ErrNormal
	if crashed {
		reason = actor.ErrShutdown
	}
	l.Drain(true)
	l.stopped.Store(true)
	for _, e := range l.endIdle(l.rooms.all(nil), reason) {
		e.discard()
	}
	for l.count.Load() > 0 {
		select {
		case <-l.emptied:
		case <-ctx.Done():
			return fmt.Errorf("stop rooms, %d left: %w", l.count.Load(), ctx.Err())
		}
	}
	return nil
}

// endIdle has the actors of the rooms with peers end, and in one pass ends the
// rest, whose actors it returns: everybody hears of the end of 100,000 rooms
// before as many goroutines have run.
func (l *Local) endIdle(all []*entry, reason error) (rest []*entry) {
	for _, e := range all {
		if e.endIdle(e.stopReason(reason)) {
			rest = append(rest, e)
		} else {
			e.exit(e.stopReason(reason))
		}
	}
	return rest
}

func (l *Local) signalEmpty() {
	select {
	case l.emptied <- struct{}{}:
	default: // one is waiting to be read already
	}
}
