package roomactor

import (
	"context"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Life implements room.Service.
func (l *Local) Life(_ context.Context, id room.ID) (int64, error) {
	e, _, err := l.running(id)
	if err != nil {
		return 0, fmt.Errorf("room %s: %w", id, err)
	}
	return e.life, nil
}

// newLife is the time in Unix microseconds, as for a spanning room, so that a stored room keeps its
// invitations when it becomes one. It never repeats within a process.
func (l *Local) newLife() int64 {
	for {
		last := l.lastLife.Load()
		life := max(last+1, time.Now().UnixMicro())
		if l.lastLife.CompareAndSwap(last, life) {
			return life
		}
	}
}

// SetPartLives gives a part the Record.Lives of its whole room, for its reports and its components.
func (l *Local) SetPartLives(id room.ID, lives []int64) {
	if e, ok := l.rooms.get(id); ok && len(lives) > 0 {
		e.lives.Store(&lives)
	}
}

// publishLives follows a change of the record, which may have been a merge. A part's record has only the part's own life.
func (r *roomActor) publishLives() {
	if !r.entry.isPart {
		r.entry.lives.Store(new(r.record.Lives()))
	}
}

// knownLives is Record.Lives without a request to the actor. It keeps its last value when the room has ended.
func (e *entry) knownLives() []int64 {
	if lives := e.lives.Load(); lives != nil {
		return *lives
	}
	return []int64{e.life}
}
