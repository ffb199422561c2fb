package drain

import (
	"io"
	"net"
	"sync"
)

// endWatchers are the connections of GET /drain/end.
type endWatchers struct {
	mu    sync.Mutex
	conns map[net.Conn]bool
	ended bool
}

func (w *endWatchers) holdUntilEnd(conn net.Conn) {
	defer conn.Close()
	w.mu.Lock()
	ended := w.ended
	if w.conns == nil {
		w.conns = map[net.Conn]bool{}
	}
	w.conns[conn] = true
	w.mu.Unlock()
	if !ended {
		_, _ = io.Copy(io.Discard, conn) // until either side closes it
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.conns, conn)
}
