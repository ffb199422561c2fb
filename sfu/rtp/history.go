package rtp

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"
)

// maxAge is how long a packet is kept at most, in nanoseconds, as browsers keep theirs:
// who asks for it later shows it no more. Packets are most of what a publisher takes.
const maxAge = int64(time.Second)

// deliveredAge replaces maxAge for packets that all subscribers have. A new subscriber may begin with them.
const deliveredAge = maxAge / 2

// History keeps the newest packets of one published stream for all its
// subscribers' retransmissions and for key frames. It is safe for concurrent
// use.
type History struct {
	mu        sync.Mutex
	group     bool      // see KeepGroup
	age       int64     // replaces maxAge if it is larger
	delivered int64     // see SetDelivered
	slots     []*Packet // by extended sequence number modulo length
	span      atomic.Int64
	first     uint64 // lowest extended number
	last      uint64 // highest extended number, 0: none
	tail      uint64 // nothing is kept below
	gone      uint64 // highest extended number that was given back for its age
	key       uint64 // extended number at which the newest key frame begins, 0: none

	// The packets from key up to here, exclusive, have all arrived, and have so many bytes of payload.
	whole      uint64
	wholeBytes int
}

// NewHistory makes a history of size packets (a power of two).
func NewHistory(size int) *History { return &History{slots: make([]*Packet, size)} }

// KeepFor extends the time for which packets are kept beyond one second.
func (h *History) KeepFor(age time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.age = int64(age)
}

// KeepGroup keeps the packets since the newest keyframe whatever their age, while they fit.
func (h *History) KeepGroup() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.group = true
}

// SetDelivered says that all subscribers have the packets that arrived before a time; 0: not known.
// Those are kept for half a second only, unless KeepFor or KeepGroup applies.
func (h *History) SetDelivered(before int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.delivered = before
}

// Span is how many numbers up to the newest one may be kept, or may still arrive. It takes no lock.
func (h *History) Span() int { return int(h.span.Load()) }

// Size is how many packets fit.
func (h *History) Size() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.slots)
}

// Grow makes room for size packets (a power of two), unless there is that much already.
func (h *History) Grow(size int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	old := h.slots
	if size <= len(old) {
		return
	}
	// Add must go on refusing the numbers that it can no longer recognize as duplicates.
	h.gone = max(h.gone, h.last-min(h.last, uint64(len(old))))
	h.slots = make([]*Packet, size)
	for _, p := range old {
		if p != nil && p.Extended <= h.gone {
			p.Release()
		} else if p != nil {
			h.slots[p.Extended&uint64(size-1)] = p
		}
	}
}

// Add keeps a packet, taking a reference. It reports false for one that is
// kept already or too old to be: subscribers protect what is new under a number
// that follows from Extended, and no number may protect two packets.
func (h *History) Add(p *Packet) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.expired(p.Extended) {
		return false
	}
	at := p.Extended & uint64(len(h.slots)-1)
	old := h.slots[at]
	if old != nil && old.Extended == p.Extended {
		return false
	}
	p.Retain()
	h.slots[at] = p
	h.last = max(h.last, p.Extended)
	if p.Frame.KeyFrame && p.Frame.Start && p.Extended > h.key {
		h.key, h.whole, h.wholeBytes = p.Extended, p.Extended, 0
	}
	if h.group {
		h.tail = min(h.tail, p.Extended) // the group may arrive after newer packets
	}
	if old != nil {
		old.Release()
	}
	before := p.Arrival - max(h.age, maxAge)
	if h.delivered != 0 && h.age == 0 {
		before = max(before, min(h.delivered, p.Arrival-deliveredAge))
	}
	h.expire(before)
	h.first = min(cmp.Or(h.first, p.Extended), p.Extended)
	h.span.Store(int64(min(h.last-max(h.gone, h.first)+1, uint64(len(h.slots)))))
	return true
}

// expire gives back what came before a time: of slow streams, little would be
// kept for long.
func (h *History) expire(before int64) {
	h.tail = max(h.tail, h.last+1-min(h.last+1, uint64(len(h.slots))))
	for ; h.tail < h.last; h.tail++ {
		at := h.tail & uint64(len(h.slots)-1)
		p := h.slots[at]
		if p == nil || p.Extended != h.tail {
			continue
		}
		if p.Arrival >= before || h.group && h.tail == h.key {
			return
		}
		p.Release()
		h.slots[at], h.gone = nil, h.tail
	}
}

// Get finds a packet and adds a reference for the caller; nil when it is not
// kept.
func (h *History) Get(extended uint64) *Packet {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.slots[extended&uint64(len(h.slots)-1)]
	if p == nil || p.Extended != extended {
		return nil
	}
	p.Retain()
	return p
}

// Expired reports whether a packet is too old to be kept.
func (h *History) Expired(extended uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.expired(extended)
}

func (h *History) expired(extended uint64) bool {
	return extended <= h.gone || h.last >= extended+uint64(len(h.slots))
}

// Newest is the highest extended number that was added, 0: none yet.
func (h *History) Newest() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last
}

// Key says where the newest key frame begins and when that packet arrived. It
// reports false when the frame is not kept any more.
func (h *History) Key() (extended uint64, arrival int64, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.key == 0 {
		return 0, 0, false
	}
	p := h.slots[h.key&uint64(len(h.slots)-1)]
	if p == nil || p.Extended != h.key {
		return 0, 0, false
	}
	return h.key, p.Arrival, true
}

// Group returns the payload bytes from the newest keyframe to the newest packet. ok is false if
// one of those packets is missing.
func (h *History) Group() (bytes int, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for ; h.whole <= h.last; h.whole++ {
		p := h.slots[h.whole&uint64(len(h.slots)-1)]
		if p == nil || p.Extended != h.whole {
			return 0, false
		}
		h.wholeBytes += len(p.Payload())
	}
	return h.wholeBytes, h.key != 0 && !h.expired(h.key)
}

// Clear gives all packets back.
func (h *History) Clear() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, p := range h.slots {
		if p != nil {
			p.Release()
			h.slots[i] = nil
		}
	}
}
