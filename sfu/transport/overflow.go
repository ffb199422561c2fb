package transport

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// overflowPeriod is the time in which all of the kernel's drops count as one overflow.
	overflowPeriod = int64(100 * time.Millisecond)
	// An overflow is lasting if it follows another within repeatedWithin. A stall, or a burst at each
	// keyframe, is not.
	repeatedWithin = int64(900 * time.Millisecond)
	// relapseWithin replaces that after a lasting overflow, because the video that resumes may overload the node again.
	relapseWithin = int64(5 * time.Second)
)

// overflows tells whether the receive buffers keep overflowing. A small buffer drops packets before
// they are old enough to show that the node is overloaded.
type overflows struct {
	lastingUntil atomic.Int64

	mu   sync.Mutex
	last int64 // when the newest overflow began
}

// note takes the time at which a reader has seen further drops.
func (o *overflows) note(now int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	since, lasted := now-o.last, o.lastingUntil.Load()
	repeated := o.last != 0 && since >= overflowPeriod && since < repeatedWithin
	if repeated || lasted != 0 && now-lasted < relapseWithin {
		o.lastingUntil.Store(now + overflowPeriod)
	}
	if o.last == 0 || since >= overflowPeriod {
		o.last = now
	}
}

// occurredWithin reports whether any overflow has begun less than a duration ago.
func (o *overflows) occurredWithin(duration, now int64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last != 0 && now-o.last < duration
}

// Overflowing reports whether the kernel keeps dropping datagrams because the node reads them too late.
// It takes a time of Now.
func (s *Socket) Overflowing(now int64) bool { return now < s.overflows.lastingUntil.Load() }
