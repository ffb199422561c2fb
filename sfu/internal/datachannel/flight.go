package datachannel

import (
	"sort"
	"time"
)

// outgoing is a message that has its TSNs.
type outgoing struct {
	TSN, Protocol    uint32
	Stream, Sequence uint16
	Lossy            bool
	Payload          []byte

	expires  time.Time // of a lossy one; a move resets it, which drops the message
	withheld bool
}

func (m *outgoing) lastTSN() uint32 { return m.TSN + uint32((len(m.Payload)-1)/fragmentSize) }

// flight is the messages that the client has not acknowledged in full. A sender can start from it at any time.
type flight struct {
	Next              uint32 // TSN
	Messages          []outgoing
	Bytes, LossyBytes int
}

func (f *flight) add(m outgoing) {
	m.TSN = f.Next
	f.Next, f.Messages = m.lastTSN()+1, append(f.Messages, m)
	*f.counter(m) += cost(m.Payload)
}

func (f *flight) counter(m outgoing) *int {
	if m.Lossy {
		return &f.LossyBytes
	}
	return &f.Bytes
}

func (f *flight) acknowledge(cumulative uint32) {
	for len(f.Messages) > 0 && !after(f.Messages[0].lastTSN(), cumulative) {
		m := pop(&f.Messages)
		*f.counter(m) -= cost(m.Payload)
	}
}

// first is the lowest TSN that may be unacknowledged.
func (f *flight) first() uint32 {
	if len(f.Messages) == 0 {
		return f.Next
	}
	return f.Messages[0].TSN
}

// from returns the message that has a TSN, and all later ones.
func (f *flight) from(tsn uint32) []outgoing {
	return f.Messages[sort.Search(len(f.Messages), func(i int) bool { return !after(tsn, f.Messages[i].lastTSN()) }):]
}

// costFrom is that of the fragments from a TSN on.
func (f *flight) costFrom(tsn uint32) (sum int) {
	for _, m := range f.from(tsn) {
		sum += cost(m.Payload) - max(0, int(int32(tsn-m.TSN)))*fragmentSize
	}
	return sum
}
