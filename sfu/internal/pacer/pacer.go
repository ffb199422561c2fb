// Package pacer spreads bursts of packets over time. It reads no clock and takes no lock: the
// caller passes monotonic nanoseconds and serializes the calls.
package pacer

import "time"

const (
	// Interval is how often the caller must call Pop while packets are queued.
	Interval = 4 * time.Millisecond
	// maxDelay bounds the time that a Live packet is queued: the pacer exceeds its rate rather than this.
	maxDelay = int64(500 * time.Millisecond)
	// maxPackets bounds the memory of each class.
	maxPackets = 4096
)

// Class says how long a packet may wait. Packets of one class leave in order.
type Class int

const (
	// Live packets leave first, and within half a second.
	Live Class = iota
	// Bulk packets get the rate that is left, however long that takes.
	Bulk
)

// Pacer is a queue of packets that leave at a limited rate. The zero value is ready. It allocates
// only while the queue grows beyond its earlier lengths.
type Pacer[T any] struct {
	bucket Bucket
	queues [Bulk + 1]queue[T]
}

// Len is the number of queued packets.
func (p *Pacer[T]) Len() int { return p.queues[Live].count + p.queues[Bulk].count }

// Backlog is for how many nanoseconds the oldest Bulk packet has waited, or 0.
func (p *Pacer[T]) Backlog(now int64) int64 {
	if q := &p.queues[Bulk]; q.count > 0 {
		return now - q.at(0).queued
	}
	return 0
}

// Admit reports whether a packet may be sent at once, and counts it if so. rate is in bit/s.
func (p *Pacer[T]) Admit(size, rate int, now int64) bool {
	if p.Len() > 0 {
		return false
	}
	p.bucket.Refill(now, rate, Interval)
	return p.bucket.Take(size)
}

// Push queues a packet. It reports false if the queue is full.
func (p *Pacer[T]) Push(packet T, class Class, size int, now int64) bool {
	q := &p.queues[class]
	if q.count == maxPackets {
		return false
	}
	q.push(entry[T]{packet, size, now})
	return true
}

// Pop returns the next packet if it is due. rate is in bit/s; at 0 every packet is due.
func (p *Pacer[T]) Pop(rate int, now int64) (packet T, ok bool) {
	live := &p.queues[Live]
	q := live
	if q.count == 0 {
		q = &p.queues[Bulk]
	}
	if q.count == 0 {
		return packet, false
	}
	if e := q.at(0); rate > 0 && (q != live || now-e.queued < maxDelay) {
		drain := int(int64(live.bytes) * 8 * int64(time.Second) / maxDelay)
		p.bucket.Refill(now, max(rate, drain), Interval+Interval/2) // timers fire late
		if !p.bucket.Take(e.size) {
			return packet, false
		}
	}
	return q.pop().packet, true
}

// Bytes is the size of the queued packets for which match reports true.
func (p *Pacer[T]) Bytes(match func(T) bool) (bytes int) {
	for i := range p.queues {
		q := &p.queues[i]
		for at := range q.count {
			if e := q.at(at); match(e.packet) {
				bytes += e.size
			}
		}
	}
	return bytes
}

// Remove deletes the queued packets for which discard reports true.
func (p *Pacer[T]) Remove(discard func(T) bool) {
	for i := range p.queues {
		q := &p.queues[i]
		for range q.count {
			if e := q.pop(); !discard(e.packet) {
				q.push(e)
			}
		}
	}
}

type entry[T any] struct {
	packet T
	size   int
	queued int64
}

// queue is a ring buffer that grows.
type queue[T any] struct {
	ring               []entry[T]
	head, count, bytes int
}

func (q *queue[T]) at(i int) *entry[T] { return &q.ring[(q.head+i)%len(q.ring)] }

func (q *queue[T]) push(e entry[T]) {
	if q.count == len(q.ring) {
		grown := make([]entry[T], max(16, 2*q.count))
		copy(grown[copy(grown, q.ring[q.head:]):], q.ring[:q.head])
		q.ring, q.head = grown, 0
	}
	*q.at(q.count) = e
	q.count, q.bytes = q.count+1, q.bytes+e.size
}

func (q *queue[T]) pop() entry[T] {
	e := *q.at(0)
	*q.at(0) = entry[T]{}
	q.head, q.count, q.bytes = (q.head+1)%len(q.ring), q.count-1, q.bytes-e.size
	return e
}
