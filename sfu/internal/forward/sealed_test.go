package forward

import (
	"bytes"
	"testing"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

func newSubscriberWithoutRTX(t *testing.T) *subscriber {
	s := newSubscriber(t, Video, "VP8")
	s.codec.RTX, s.repair, s.downTrack.sealed = 0, repair{}, make(sealedLog, 1)
	return s
}

// A retransmission without RTX is the first ciphertext, with its padding and transport-wide number.
func TestRetransmissionWithoutRTX(t *testing.T) {
	s := newSubscriberWithoutRTX(t)
	var numbers []uint16
	var sent [][]byte
	for n := range 20 {
		p := s.packet(n, uint32(3000*n), true, vp8Payload(n, true, 100))
		got := s.receive(func(out *transport.Batch) {
			out.Even = len(p.Payload()) + n%2
			s.fill(0, s.track.variants[0].take([]*rtp.Packet{p}), out)
		})
		numbers, sent = append(numbers, got[0].SequenceNumber), append(sent, s.sealed[0])
	}
	for n, number := range numbers {
		if s.nack(number); len(s.sealed) != 1 || !bytes.Equal(s.sealed[0], sent[n]) {
			t.Errorf("packet %d: % x, want % x", n, s.sealed, sent[n])
		}
	}
	s.now += 100 * ms
	s.codec.PayloadType++
	if got := s.nack(numbers[3]); len(got) != 0 {
		t.Error("other bytes are sent under a number that was used")
	}
}

// A NACK can find a packet in the history before the publisher's goroutine forwards it.
func TestNACKWithoutRTXOvertakesTheFirstTransmission(t *testing.T) {
	s := newSubscriberWithoutRTX(t)
	first := s.deliver(0, s.packet(0, 0, true, vp8Payload(0, true, 100))).SequenceNumber
	s.deliver(0, s.packet(2, 6000, true, vp8Payload(2, true, 100)))
	late := s.track.variants[0].take([]*rtp.Packet{s.packet(1, 3000, true, vp8Payload(1, true, 100))})
	if got := s.nack(first + 1); len(got) != 1 {
		t.Fatalf("%d packets", len(got))
	}
	answer := s.sealed[0]
	if s.receive(func(out *transport.Batch) { s.fill(0, late, out) }); len(s.sealed) != 1 || !bytes.Equal(s.sealed[0], answer) {
		t.Errorf("% x, want % x", s.sealed, answer)
	}
}

func TestVideoWithoutRTXAllocatesNothing(t *testing.T) {
	s := newSubscriberWithoutRTX(t)
	var packets [][]*rtp.Packet
	for n := range 400 {
		packets = append(packets, []*rtp.Packet{s.packet(n, uint32(3000*n), true, vp8Payload(min(n, 1), true, 10))})
	}
	route, out, lost := &transport.Route{}, &transport.Batch{}, make([]uint16, 1)
	s.down.refillRepairs(s.now)
	n := testing.AllocsPerRun(300, func() {
		out.Begin(route)
		s.fill(0, s.track.variants[0].take(packets[0]), out)
		packets, lost[0] = packets[1:], uint16(s.rewrite.last)
		s.resend(lost, s.now, out)
	})
	if repeated := s.link.tally.Repeated.Load(); n != 0 || repeated < 300 {
		t.Errorf("%v allocations per packet, %d retransmissions", n, repeated)
	}
}
