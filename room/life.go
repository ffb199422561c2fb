package room

import (
	"context"
	"fmt"
	"time"
)

// Lives is what a Service may have besides. A life is a number that distinguishes a room from
// earlier and later rooms with its id.
type Lives interface {
	// Life is that of the room, or 0 if its node does not know lives. ErrNotFound.
	Life(ctx context.Context, id ID) (int64, error)
}

// LifeOf asks a service for the life of a room; 0 if the service has no Lives.
func LifeOf(ctx context.Context, service any, id ID) (int64, error) {
	if l, ok := service.(Lives); ok {
		return l.Life(ctx, id)
	}
	return 0, nil
}

// Life implements Lives.
func (l *Local) Life(_ context.Context, id ID) (int64, error) {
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
