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
