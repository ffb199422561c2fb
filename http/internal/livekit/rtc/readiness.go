package rtc

import (
	"sync"
	"time"
)

const (
	// settleTime is how long an SDK stays busy after it has connected, and after each track that it then
	// publishes again. If it is asked to leave meanwhile, it forgets its tracks.
	settleTime = time.Second
	// connectLimit is how long SDKs wait for their transports. A client that is still there waits for nothing.
	connectLimit = 15 * time.Second
)

// readiness knows whether a client can change rooms. An SDK that is asked to while it connects or resumes
// drops out for seconds, and then joins its old room with the token that it had when it began.
type readiness struct {
	mu         sync.Mutex
	began      time.Time // the latest join of the session's peer
	busyUntil  time.Time
	connecting bool
}

// begin takes the least time that the client needs, however fast it connects.
func (r *readiness) begin(least time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.began, r.connecting = time.Now(), false
	r.prolong(least)
}

func (r *readiness) setConnecting(connecting bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.connecting = connecting
	r.prolong(settleTime)
}

// notePublication ignores the tracks of a client that has settled, so that it cannot put off a move with them.
func (r *readiness) notePublication() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().Before(r.busyUntil) {
		r.prolong(settleTime)
	}
}

// prolong is called with r.mu held.
func (r *readiness) prolong(d time.Duration) {
	if time.Until(r.busyUntil) < d {
		r.busyUntil = time.Now().Add(d)
	}
}

func (r *readiness) isReady() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	hasSettled := !r.connecting && !time.Now().Before(r.busyUntil)
	return hasSettled || time.Since(r.began) > connectLimit
}
