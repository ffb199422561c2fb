package pacer

import "time"

// Bucket is a token bucket of bytes. It may go into debt by one packet, so that a packet larger
// than the bucket still passes. The zero value fills up at its first Refill.
type Bucket struct {
	tokens float64
	at     int64
}

// Refill adds the tokens that a rate in bit/s has earned since the last call, up to those of
// one window.
func (b *Bucket) Refill(now int64, rate int, window time.Duration) {
	perNanosecond := float64(rate) / 8 / float64(time.Second)
	b.tokens = min(b.tokens+perNanosecond*float64(max(now-b.at, 0)), perNanosecond*float64(window))
	b.at = max(b.at, now)
}

// Take spends the tokens for a packet. It reports false, and spends none, if the bucket is empty.
func (b *Bucket) Take(size int) bool {
	if b.tokens <= 0 {
		return false
	}
	b.tokens -= float64(size)
	return true
}

// Spend takes the tokens for a packet that is sent in any case.
func (b *Bucket) Spend(size int) { b.tokens -= float64(size) }
