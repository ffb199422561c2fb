package datachannel

import "sort"

// outgoing is a message that has its TSNs.
type outgoing struct {
	TSN, Protocol    uint32
	Stream, Sequence uint16
	Lossy            bool
	Payload          []byte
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
