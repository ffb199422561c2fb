package recordings

import (
	"sync"
	"time"
)

// Viewers are not authenticated, so few of their requests may become requests to all nodes.
const (
	searchesPerSecond = 50
	maxKnownHolders   = 1000
)

// roomLife is one of the rooms that have had an id, or all of them.
type roomLife struct {
	id   string
	life int64
}

// storedHolders remembers which node has the stored stream of a room.
type storedHolders struct {
	mu       sync.Mutex
	byRoom   map[roomLife]string
	second   int64
	searches int // in that second
}

func (h *storedHolders) get(id roomLife) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byRoom[id]
}

func (h *storedHolders) set(id roomLife, node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byRoom == nil || len(h.byRoom) >= maxKnownHolders {
		h.byRoom = map[roomLife]string{}
	}
	h.byRoom[id] = node
}

func (h *storedHolders) maySearch() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := time.Now().Unix(); now != h.second {
		h.second, h.searches = now, 0
	}
	h.searches++
	return h.searches <= searchesPerSecond
}
