package room

import (
	"context"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// A room of another node wakes no waiter, so Await also reads after pauses between these.
const (
	firstPause = time.Millisecond
	lastPause  = 100 * time.Millisecond
)

// The context carries the waiter, because Service.Get passes through several layers.
type waiterKey struct{}

// waiter is one call of Await.
type waiter struct {
	life context.Context
	wake chan struct{} // one value is enough, because the next read sees all changes
}

// Await calls holds until it returns true, and reports whether it has. It calls it again as soon as a room
// changes that holds has read with its context, and a last time at the limit.
func Await(ctx context.Context, limit time.Duration, holds func(context.Context) bool) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w := &waiter{life: ctx, wake: make(chan struct{}, 1)}
	reading, end := context.WithValue(ctx, waiterKey{}, w), time.Now().Add(limit)

	for pause := firstPause; !holds(reading); pause = min(2*pause, lastPause) {
		left := time.Until(end)
		if left <= 0 {
			return false
		}

		select {
		case <-ctx.Done():
			return false
		case <-w.wake:
		case <-time.After(min(pause, left)):
		}
	}
	return true
}

// Waiters are the calls of Await that have read the rooms of one Service. The zero value has none.
type Waiters struct {
	mu     sync.Mutex
	byRoom map[ID]map[*waiter]struct{}
}

// Add notes the call of Await that ctx comes from, if any. Get calls it before it reads, so that no change is missed.
func (ws *Waiters) Add(ctx context.Context, id ID) {
	w, awaits := ctx.Value(waiterKey{}).(*waiter)
	if !awaits {
		return
	}

	ws.mu.Lock()
	defer ws.mu.Unlock()
	if _, known := ws.byRoom[id][w]; known {
		return
	}
	if ws.byRoom == nil {
		ws.byRoom = map[ID]map[*waiter]struct{}{}
	}
	if ws.byRoom[id] == nil {
		ws.byRoom[id] = map[*waiter]struct{}{}
	}
	ws.byRoom[id][w] = struct{}{}
	run.OnDone(w.life, run.EndNode, func() { ws.remove(id, w) })
}

func (ws *Waiters) remove(id ID, w *waiter) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	delete(ws.byRoom[id], w)
	if len(ws.byRoom[id]) == 0 {
		delete(ws.byRoom, id)
	}
}

// Wake follows a change of a room that Get shows. It does not block.
func (ws *Waiters) Wake(id ID) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for w := range ws.byRoom[id] {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}
