// Package arrivals writes transport-wide congestion feedback for a publisher
// (draft-holmer-rmcat-transport-wide-cc-extensions-01 §3.1). Unlike Pion's recorder, it allocates
// nothing while the packet rate is steady.
package arrivals

import (
	"encoding/binary"
	"slices"
	"time"
)

const (
	// MaxReport is the size in bytes of the largest report.
	MaxReport = fixedSize + 2*(maxStatuses/perVector+1) + 2*maxStatuses + 3

	fixedSize   = 20
	maxStatuses = 400
	perVector   = 7 // two-bit symbols in a status vector chunk

	unit         = int64(250 * time.Microsecond)
	perReference = 256 // units
	// keptFor is how long a reported packet can be reported again, behind one that it has overtaken.
	keptFor = int64(500*time.Millisecond) / unit
	// A number that is further from the oldest kept one starts a new sequence.
	maxAhead  = 1 << 13
	maxBehind = 1 << 10

	missing = -1
)

// A status symbol is also the size in bytes of its delta.
const (
	notReceived byte = iota
	smallDelta
	largeDelta
)

// Log holds the recent arrivals of one transport. The zero value is ready. It is not safe for concurrent use.
type Log struct {
	times    []int64 // in units, by sequence number from first on; the last one is never missing
	first    uint16
	reported int // how many of times
	ssrc     uint32
	reports  uint8
}

// Add notes when a packet arrived, in nanoseconds that are not negative.
func (l *Log) Add(ssrc uint32, sequence uint16, arrival int64) {
	at := int(int16(sequence - l.first))
	if len(l.times) == 0 || at >= maxAhead || at < -maxBehind {
		l.times, l.first, l.reported, at = l.times[:0], sequence, 0, 0
	}
	for len(l.times) <= at {
		l.times = append(l.times, missing)
	}
	if at >= 0 && l.times[at] == missing {
		l.times[at], l.reported, l.ssrc = arrival/unit, min(l.reported, at), ssrc
	}
}

// Pending reports whether a packet has not been reported yet.
func (l *Log) Pending() bool { return l.reported < len(l.times) }

// Report writes the next RTCP packet into a buffer. Pending must be true.
func (l *Log) Report(buffer *[MaxReport]byte, sender uint32) []byte {
	// Receivers reject a report without an arrival, so only the end of a long gap is reported.
	gap := slices.IndexFunc(l.times[l.reported:], func(t int64) bool { return t != missing })
	reference := l.times[l.reported+gap] / perReference
	l.reported += max(gap+1-maxStatuses, 0)

	symbols, deltas, be := make([]byte, 0, maxStatuses), make([]byte, 0, 2*maxStatuses), binary.BigEndian
	previous := reference * perReference
	for _, t := range l.times[l.reported:min(l.reported+maxStatuses, len(l.times))] {
		delta := t - previous
		if t != missing && delta != int64(int16(delta)) {
			break
		}
		switch {
		case t == missing:
			symbols = append(symbols, notReceived)
		case delta == int64(byte(delta)):
			symbols, deltas, previous = append(symbols, smallDelta), append(deltas, byte(delta)), t
		default:
			symbols, deltas, previous = append(symbols, largeDelta), be.AppendUint16(deltas, uint16(delta)), t
		}
	}

	b := append(buffer[:0], 0x8f, 205, 0, 0) // version 2, format 15, transport layer feedback
	b = be.AppendUint32(be.AppendUint32(b, sender), l.ssrc)
	b = be.AppendUint16(be.AppendUint16(b, l.first+uint16(l.reported)), uint16(len(symbols)))
	b = be.AppendUint32(b, uint32(reference)<<8|uint32(l.reports))
	b = append(appendChunks(b, symbols), deltas...)
	if padding := -len(b) & 3; padding > 0 {
		b[0] |= 0x20
		b = append(b, []byte{0, 0, byte(padding)}[3-padding:]...)
	}
	be.PutUint16(b[2:], uint16(len(b)/4-1))
	l.reports++
	l.reported += len(symbols)
	l.forgetBefore(previous - keptFor)
	return b
}

func appendChunks(b, symbols []byte) []byte {
	for len(symbols) > 0 {
		count := 1
		for count < len(symbols) && symbols[count] == symbols[0] {
			count++
		}
		chunk := uint16(symbols[0])<<13 | uint16(count) // a run
		if vector := min(perVector, len(symbols)); count < vector {
			chunk, count = 0xc000, vector
			for i, s := range symbols[:count] {
				chunk |= uint16(s) << (12 - 2*i)
			}
		}
		b, symbols = binary.BigEndian.AppendUint16(b, chunk), symbols[count:]
	}
	return b
}

// forgetBefore drops reported packets up to the last one that arrived before a time, and those that
// would take over half of the room.
func (l *Log) forgetBefore(before int64) {
	count := max(l.reported-maxAhead/2, 0)
	for i := count; i < l.reported && l.times[i] < before; i++ {
		if l.times[i] != missing {
			count = i + 1
		}
	}
	l.times, l.first, l.reported = slices.Delete(l.times, 0, count), l.first+uint16(count), l.reported-count
}
