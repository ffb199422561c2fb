package server

import (
	"encoding/json"
	"io"
	"net"
	"sync"
	"time"
)

// endWatchers are the connections of GET /drain/end.
type endWatchers struct {
	mu    sync.Mutex
	conns map[net.Conn]bool
	ended bool
}

// HoldUntilEnd implements GET /drain/end.
func (v clusterView) HoldUntilEnd(conn net.Conn) {
	defer conn.Close()
	w := &v.s.remover.ends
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

// announceEnd is the server's last step. If the process exits next, it leaves the connections to the
// operating system, so that they close only when the process is gone.
func (r *remover) announceEnd(exits bool) {
	line, _ := json.Marshal(r.progress()) //nolint:errchkjson // strings, numbers and booleans
	deadline := time.Now().Add(stopShare)
	r.ends.mu.Lock()
	defer r.ends.mu.Unlock()
	r.ends.ended = true
	for conn := range r.ends.conns {
		_ = conn.SetWriteDeadline(deadline)
		_, _ = conn.Write(append(line, '\n')) // the client may have left
		if !exits {
			_ = conn.Close()
		}
	}
}
