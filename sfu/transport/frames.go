package transport

import (
	"time"
)

// frameWait is how long part of a frame waits for the rest. Publishers send the packets
// of a frame at once or nearly so: together they leave with few system calls.
const frameWait = 500 * time.Microsecond

// frames are the sessions whose newest packet is part of a frame that goes on. Each
// reader has its own.
type frames struct {
	sessions []*Session
	ready    runQueue // those that wait no longer
	since    int64    // when the first of them began to wait
}

func (f *frames) add(c *Session, now int64) {
	if len(f.sessions) == 0 {
		f.since = now
	}
	f.sessions = append(f.sessions, c)
}

// settle forgets the sessions whose frame is complete, and has those go on that waited
// long enough. It reports whether any goes on waiting.
func (f *frames) settle(now int64) bool {
	if len(f.sessions) == 0 {
		return false
	}
	late := now-f.since >= int64(frameWait)
	kept := f.sessions[:0]
	for _, c := range f.sessions {
		if f.waiting(c, late) {
			kept = append(kept, c)
		}
	}
	clear(f.sessions[len(kept):])
	f.sessions = kept
	return len(kept) > 0
}

// waiting reports whether packets wait for the rest of their frame. If it is late, they
// do no longer.
func (f *frames) waiting(c *Session, late bool) bool {
	c.mu.Lock()
	waits := !c.called && len(c.queue) > 0
	call := waits && late
	c.called, c.waits = c.called || call, waits && !late
	c.mu.Unlock()
	if call {
		f.ready = append(f.ready, c)
	}
	return waits && !late
}

// SetVideo says which payload types are of video: their packets belong to frames, whose
// last one has the marker (RFC 3551 §4.1).
func (c *Session) SetVideo(types []uint8) {
	var bits [2]uint64
	for _, t := range types {
		bits[t>>6&1] |= 1 << (t & 63)
	}
	for i := range bits {
		c.pictures[i].Store(bits[i])
	}
}

// unfinished reports whether more packets of the same frame follow a protected one.
func (c *Session) unfinished(packet []byte) bool {
	t := packet[1]
	return t < 0x80 && !isRTCP(packet) && c.isVideo(t)
}

func (c *Session) isVideo(payloadType byte) bool {
	return c.pictures[payloadType>>6&1].Load()&(1<<(payloadType&63)) != 0
}
