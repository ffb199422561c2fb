package allocator

import "time"

const (
	firstWait   = int64(2 * time.Second)
	longestWait = int64(16 * time.Second)
	// An upgrade has failed if a downgrade follows within stableTime.
	stableTime = int64(8 * time.Second)
)

// Backoff delays a track's return to a higher resolution, longer each time that it fails. Each
// change of resolution costs all subscribers a keyframe. The zero value is ready.
type Backoff struct {
	upgradedAt, until, wait int64
}

// Upgraded notes a change to a higher resolution.
func (b *Backoff) Upgraded(now int64) { b.upgradedAt = now }

// Downgraded notes a change to a lower resolution.
func (b *Backoff) Downgraded(now int64) {
	if b.upgradedAt != 0 && now-b.upgradedAt < stableTime {
		b.wait = min(2*max(b.wait, firstWait), longestWait)
	} else if now >= b.until {
		b.wait = firstWait
	}
	b.upgradedAt, b.until = 0, now+b.wait
}

// Waiting reports whether the track must stay at its resolution or below.
func (b *Backoff) Waiting(now int64) bool { return now < b.until }
