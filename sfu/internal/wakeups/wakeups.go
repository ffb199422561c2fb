// Package wakeups limits how often a room wakes its sessions. A wakeup costs a write, however many
// notices or packets the session has, so a room beyond the limit sends in batches. It drops nothing.
package wakeups

import (
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/rules/budget"
)

// A wakeup takes 30 to 50 µs, so this rate is a third to a half of a core.
const rate, burst = 10_000, 2000

// PacketWait is the longest wait of a data packet. Packets can carry what is soon outdated, such as
// the position of a pointer.
const PacketWait = 20 * time.Millisecond

// NoticeWait is the longest wait of a notice. It exceeds 100 ms only in a room that is too large to
// be woken ten times a second.
func NoticeWait(receivers int) time.Duration {
	return max(100*time.Millisecond, time.Duration(receivers)*time.Second/rate)
}

// Pace counts the wakeups of one room. Its lock is the last in every order.
type Pace struct {
	mu    sync.Mutex
	wakes budget.Bucket
}

// Wake counts some wakeups, and returns how long they must wait. That is 0 while the room is within its limit.
func (p *Pace) Wake(sessions int, longest time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	limit, now := budget.Limit{Rate: rate, Burst: burst}, time.Now()
	delay := p.wakes.Delay(limit, now)
	if delay >= longest { // a larger debt would delay the room after the burst has ended
		return longest
	}
	p.wakes.Charge(limit, sessions, now)
	return delay
}
