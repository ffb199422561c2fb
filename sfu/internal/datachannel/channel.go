package datachannel

import (
	"slices"
	"time"

	"github.com/pion/datachannel"
	"github.com/pion/sctp"
)

const (
	maxChannels = 32
	maxLabel    = 256

	protocolControl     = uint32(sctp.PayloadTypeWebRTCDCEP)
	protocolBinary      = uint32(sctp.PayloadTypeWebRTCBinary)
	protocolEmptyBinary = uint32(sctp.PayloadTypeWebRTCBinaryEmpty)
	protocolEmptyString = uint32(sctp.PayloadTypeWebRTCStringEmpty)

	// RFC 8832 §5
	messageAck  = 2
	messageOpen = 3
	openHeader  = 12
)

// channel is a pair of streams. A closed one stays until its place is needed, so that messages
// for its label are not queued.
type channel struct {
	Label            string
	Stream, Sequence uint16
	Open, Closed     bool // neither: the client has not confirmed it
	Accepted         bool // the client opened it, with OpenTSN
	OpenTSN          uint32
	Due              position // of the client's next ordered message
}

// passed notes that an ordered message was delivered or abandoned.
func (ch *channel) passed(p position) {
	if p != 0 && (ch.Due == 0 || int16(p-ch.Due) >= 0) {
		ch.Due = positionOf(uint16(p) + 1)
	}
}

// isDue reports whether no other message of the client must be delivered before this one.
func (a *association) isDue(m fragment) bool {
	ch := a.byStream(m.Stream)
	return ch != nil && (m.Flags&flagUnordered != 0 || m.Position != 0 && m.Position == ch.Due)
}

func (a *association) byStream(id uint16) *channel {
	for _, ch := range a.Channels {
		if ch.Stream == id && !ch.Closed {
			return ch
		}
	}
	return nil
}

// byLabel returns the newest open channel, or else whether the client has closed one.
func (a *association) byLabel(label string) (open *channel, closed bool) {
	if a.Ended {
		return nil, true
	}
	for _, ch := range slices.Backward(a.Channels) {
		if ch.Label == label && ch.Open {
			return ch, false
		}
		closed = closed || ch.Label == label && ch.Closed
	}
	return nil, closed || a.Closing
}

// open opens a channel from this end.
func (a *association) open(spec Spec, stream uint16) {
	kind := datachannel.ChannelTypePartialReliableRexmitUnordered
	if spec.Reliable {
		kind = datachannel.ChannelTypeReliable
	}
	ch := &channel{Label: spec.Label, Stream: stream, Due: positionOf(0)}
	a.Channels = append(a.Channels, ch)
	header := words(messageOpen<<24|uint32(kind)<<16|uint32(datachannel.ChannelPriorityNormal), 0, uint32(len(spec.Label))<<16)
	a.send(ch, protocolControl, append(header, spec.Label...), time.Time{})
}

// accept takes the client's DATA_CHANNEL_OPEN.
func (a *association) accept(m fragment) error {
	b := m.Payload
	if len(b) < openHeader || int(u16(b[8:])) > min(maxLabel, len(b)-openHeader) {
		return errOpen
	}
	if len(a.Channels) >= maxChannels {
		a.Channels = slices.DeleteFunc(a.Channels, func(ch *channel) bool { return ch.Closed })
	}
	if len(a.Channels) >= maxChannels || len(a.Resets.Waiting) > maxChannels || len(a.Inboxes) > maxChannels {
		return errChannels
	}
	ch := &channel{Label: string(b[openHeader:][:u16(b[8:])]), Stream: m.Stream, Open: true, Accepted: true, OpenTSN: m.TSN}
	a.Channels = append(a.Channels, ch)
	ch.passed(m.Position)
	a.send(ch, protocolControl, []byte{messageAck}, time.Time{})
	return nil
}

// send adds a message to the flight. One that expires is lossy.
func (a *association) send(ch *channel, protocol uint32, payload []byte, expires time.Time) {
	m := outgoing{Stream: ch.Stream, Protocol: protocol, Payload: payload, Lossy: !expires.IsZero(), expires: expires}
	if len(payload) == 0 {
		m.Protocol, m.Payload = protocolEmptyBinary, []byte{0}
	}
	if !m.Lossy {
		m.Sequence = ch.Sequence
		ch.Sequence++
	}
	a.Out.add(m)
}

// deliver takes a complete message of the client.
func (a *association) deliver(m fragment) error {
	ch := a.byStream(m.Stream)
	switch {
	case ch == nil && m.Protocol != protocolControl:
		return errStream
	case ch == nil && m.Payload[0] == messageOpen:
		return a.accept(m)
	case ch == nil:
		return nil
	}
	ch.Open = true
	if ch.passed(m.Position); m.Position == 0 && m.Flags&flagUnordered == 0 {
		ch.Due = 0
	}
	switch m.Protocol {
	case protocolControl:
		return nil
	case protocolEmptyBinary, protocolEmptyString:
		m.Payload = nil
	}
	if a.Inboxes == nil {
		a.Inboxes = map[string][][]byte{}
	}
	a.Inboxes[ch.Label] = append(a.Inboxes[ch.Label], m.Payload)
	a.Unread += cost(m.Payload)
	return nil
}

// popLabel removes the first message of a label, and the label with its last.
func popLabel(queues map[string][][]byte, label string) []byte {
	queue := queues[label]
	message := pop(&queue)
	if queues[label] = queue; queue == nil {
		delete(queues, label)
	}
	return message
}
