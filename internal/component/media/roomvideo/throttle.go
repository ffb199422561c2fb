package roomvideo

import (
	"context"
	"sync"
	"time"
)

const (
	probePeriod = 10 * time.Millisecond
	// A probe that is this late has waited for the CPU, and so have the packets of calls.
	probeLate = 12 * time.Millisecond
	// The spacing at least doubles with each late probe, and shrinks by 1/spacingDecay with each other one.
	minSpacing   = 100 * time.Microsecond
	maxSpacing   = 20 * time.Millisecond
	spacingDecay = 128
	// lateSpacing takes several late probes, or one that is 20 ms late.
	lateSpacing = 5 * time.Millisecond
)

// throttle spaces the frames of all composers while the node's own goroutines run late. The kernel
// shares the CPU equally between the node and each of its many ffmpeg processes. A lower priority
// for those is no remedy: the systemd unit forbids it, and other programs would starve them.
type throttle struct {
	watching chan struct{} // has a value while a composer runs the probes

	mu      sync.Mutex
	spacing time.Duration // 0: none
	next    time.Time
}

// watch runs the probes, when no other call does, until ctx is done.
func (t *throttle) watch(ctx context.Context) error {
	select {
	case t.watching <- struct{}{}:
		defer func() { <-t.watching }()
	case <-ctx.Done():
	}
	for ctx.Err() == nil {
		before := time.Now()
		time.Sleep(probePeriod)
		t.observe(time.Since(before) - probePeriod)
	}
	return nil
}

func (t *throttle) observe(late time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case late > probeLate:
		t.spacing = min(max(2*t.spacing, late/4), maxSpacing)
	case t.spacing > minSpacing:
		t.spacing -= t.spacing / spacingDecay
	default:
		t.spacing = 0
	}
}

// isLate reports whether the node lacks CPU time, as opposed to one short delay.
func (t *throttle) isLate() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.spacing >= lateSpacing
}

// reserve returns how long a frame must wait for its turn.
func (t *throttle) reserve(now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	wait := max(0, t.next.Sub(now))
	t.next = now.Add(wait + t.spacing)
	return wait
}
