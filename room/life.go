package room

import (
	"context"
	"fmt"
	"math/rand/v2"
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
	if e, ok := l.rooms.get(id); ok && e.snap.Load() != nil {
		return e.life, nil
	}
	return 0, fmt.Errorf("room %s: %w", id, ErrNotFound)
}

// newLife is random because rooms with one id are created on different nodes and across restarts.
// It is never 0.
func newLife() int64 { return rand.Int64() | 1 }
