package server

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/fjord-media/fjord/config"
	httpapi "github.com/fjord-media/fjord/http"
)

// Viewers are not authenticated, so few of their requests may become requests to all nodes.
const (
	searchesPerSecond = 50
	maxKnownHolders   = 1000
)

// storedHolders remembers which node has the stored stream of a room.
type storedHolders struct {
	mu       sync.Mutex
	byRoom   map[string]string
	second   int64
	searches int // in that second
}

func (h *storedHolders) get(id string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byRoom[id]
}

func (h *storedHolders) set(id, node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.byRoom == nil || len(h.byRoom) >= maxKnownHolders {
		h.byRoom = map[string]string{}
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

// OpenStored returns a file of a stream that another node has stored, or the status 404 or 503. Without
// routing, that would be the stream of an unrelated room.
func (s *streams) OpenStored(ctx context.Context, id, name string) (httpapi.StreamFile, int) {
	if s.server.cfg.RoomRouting == config.RoutingOff || s.server.node == nil {
		return nil, http.StatusNotFound
	}
	if _, err := os.Lstat(filepath.Join(s.server.archive.Own.Streams, id)); err == nil && s.server.cfg.RoomRouting != config.RoutingSpanning {
		return nil, http.StatusNotFound // another node's files are not those of this node's stream
	}
	if node := s.holders.get(id); node != "" {
		if file, status := s.relay.OpenStored(ctx, node, id, name); file != nil {
			return file, status
		}
	}
	if !s.holders.maySearch() {
		return nil, http.StatusServiceUnavailable
	}
	failure := http.StatusNotFound
	for _, node := range s.ofOthers(ctx, streamsFresh) {
		if !node.Relays {
			continue
		}
		if file, status := s.relay.OpenStored(ctx, node.name, id, name); file != nil {
			s.holders.set(id, node.name)
			return file, status
		} else if status != http.StatusNotFound {
			failure = http.StatusServiceUnavailable
		}
	}
	return nil, failure
}
