package bwe

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// ledgerSize is how many sent packets are remembered at most: more than two seconds at
	// 1,500 packets per second, four times the longest usual feedback interval.
	ledgerSize      = 4096
	firstLedgerSize = 64
	// maxStragglers is how many overtaken packets wait beside the ring, so that rare losses do not grow it.
	maxStragglers = 16
	// overtakenBy ends the wait for a packet: one that was sent this much later has arrived.
	overtakenBy = int64(2 * time.Second)
)

// ledger remembers when packets were sent. It is a ring by sequence number that grows with the
// packets that await feedback, because the full size would be half of a subscriber's memory. The
// zero value is ready, and it is safe for concurrent use.
type ledger struct {
	mu     sync.Mutex
	ring   atomic.Pointer[ring] // atomic for prefetch; nil before the first packet
	newest int64                // the latest send time of a packet that has arrived
	bytes  int64                // sent in all

	stragglers []entry
}

// ring has a length that is a power of two.
type ring []entry

func (r ring) slot(seq uint16) *entry { return &r[int(seq)&(len(r)-1)] }

func (r ring) doubled() *ring {
	larger := make(ring, 2*len(r))
	for _, e := range r {
		if e.valid {
			*larger.slot(e.seq) = e
		}
	}
	return &larger
}

type entry struct {
	at    int64
	size  uint32
	seq   uint16
	valid bool
	lost  bool // a feedback called it lost
}

func (l *ledger) sent(seq uint16, size int, now int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.ring.Load()
	if r == nil {
		first := make(ring, firstLedgerSize)
		r = &first
		l.ring.Store(r)
	}
	for len(*r) < ledgerSize && l.awaits(r.slot(seq)) && !l.setAside(*r.slot(seq)) {
		r = r.doubled()
		l.ring.Store(r)
	}
	*r.slot(seq) = entry{at: now, size: uint32(size), seq: seq, valid: true}
	l.bytes += int64(size)
}

// setAside keeps an overtaken packet outside the ring, if there is room.
func (l *ledger) setAside(e entry) bool {
	l.stragglers = slices.DeleteFunc(l.stragglers, func(old entry) bool { return !l.awaits(&old) })
	if e.at >= l.newest || len(l.stragglers) == maxStragglers {
		return false
	}
	l.stragglers = append(l.stragglers, e)
	return true
}

func (l *ledger) awaits(e *entry) bool { return e.valid && l.newest-e.at < overtakenBy }

func (l *ledger) sentBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes
}

// prefetch reads an entry without the lock, so its result means nothing.
//
//go:norace
func (l *ledger) prefetch(seq uint16) uint64 {
	r := l.ring.Load()
	if r == nil {
		return 0
	}
	return uint64(r.slot(seq).size)
}

// found is what is known of a packet that a feedback names.
type found struct {
	at   int64
	size int
	lost bool // it was called lost before
}

// find returns nil for an unknown packet. l.mu is held.
func (l *ledger) find(seq uint16) *entry {
	if r := l.ring.Load(); r != nil {
		if e := r.slot(seq); e.valid && e.seq == seq {
			return e
		}
	}
	for i := range l.stragglers {
		if e := &l.stragglers[i]; e.seq == seq && l.awaits(e) {
			return e
		}
	}
	return nil
}

// arrived takes a packet out of the ledger.
func (l *ledger) arrived(seq uint16) (found, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.find(seq)
	if e == nil {
		return found{}, false
	}
	e.valid, l.newest = false, max(l.newest, e.at)
	return found{at: e.at, size: int(e.size), lost: e.lost}, true
}

// missing marks a packet as lost. It reports false if it was before, or is not
// known.
func (l *ledger) missing(seq uint16) (found, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.find(seq)
	if e == nil || e.lost {
		return found{}, false
	}
	e.lost = true
	return found{at: e.at, size: int(e.size)}, true
}
