// Package pacer spreads bursts of packets over time. It reads no clock and takes no lock: the
// caller passes monotonic nanoseconds and serializes the calls.
package pacer

import "time"

const (
	// Interval is how often the caller must call Pop while packets are queued.
	Interval = 4 * time.Millisecond
	// maxDelay bounds the time in the queue: the pacer exceeds its rate rather than this.
	maxDelay = int64(500 * time.Millisecond)
	// maxPackets bounds the queue's memory.
	maxPackets = 2048
)

// Pacer is a FIFO queue of packets that leave at a limited rate. The zero value is ready. It
// allocates only while the queue grows beyond its earlier lengths.
type Pacer[T any] struct {
	bucket Bucket
	ring   []entry[T]
	head   int
	count  int
	bytes  int
}

type entry[T any] struct {
	packet T
	size   int
	queued int64
}

// Len is the number of queued packets.
func (p *Pacer[T]) Len() int { return p.count }

// Admit reports whether a packet may be sent at once, and counts it if so. rate is in bit/s.
func (p *Pacer[T]) Admit(size, rate int, now int64) bool {
	if p.count > 0 {
		return false
	}
	p.bucket.Refill(now, rate, Interval)
	return p.bucket.Take(size)
}

// Push queues a packet. It reports false if the queue is full.
func (p *Pacer[T]) Push(packet T, size int, now int64) bool {
	if p.count == maxPackets {
		return false
	}
	if p.count == len(p.ring) {
		grown := make([]entry[T], max(16, 2*p.count))
		copy(grown[copy(grown, p.ring[p.head:]):], p.ring[:p.head])
		p.ring, p.head = grown, 0
	}
	p.ring[(p.head+p.count)%len(p.ring)] = entry[T]{packet, size, now}
	p.count++
	p.bytes += size
	return true
}

// Pop returns the oldest packet if it is due. rate is in bit/s; at 0 every packet is due.
func (p *Pacer[T]) Pop(rate int, now int64) (packet T, ok bool) {
	if p.count == 0 {
		return packet, false
	}
	e := &p.ring[p.head]
	if rate > 0 && now-e.queued < maxDelay {
		drain := int(int64(p.bytes) * 8 * int64(time.Second) / maxDelay)
		p.bucket.Refill(now, max(rate, drain), Interval+Interval/2) // timers fire late
		if !p.bucket.Take(e.size) {
			return packet, false
		}
	}
	packet = e.packet
	p.head, p.count, p.bytes = (p.head+1)%len(p.ring), p.count-1, p.bytes-e.size
	*e = entry[T]{}
	return packet, true
}

// Remove deletes the queued packets for which discard reports true.
func (p *Pacer[T]) Remove(discard func(T) bool) {
	kept := 0
	for i := range p.count {
		at := &p.ring[(p.head+i)%len(p.ring)]
		e := *at
		*at = entry[T]{}
		if discard(e.packet) {
			p.bytes -= e.size
			continue
		}
		p.ring[(p.head+kept)%len(p.ring)] = e
		kept++
	}
	p.count = kept
}
