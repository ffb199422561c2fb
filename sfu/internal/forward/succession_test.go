package forward

import (
	"encoding/binary"
	"net/netip"
	"testing"

	prtp "github.com/pion/rtp"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

func (s *subscriber) padding(packets int) (got []*prtp.Packet) {
	for range packets {
		got = append(got, s.receive(func(out *transport.Batch) { s.writePadding(1, out) })...)
	}
	return got
}

func TestSupersededStreamTakesNoIndex(t *testing.T) {
	m := beforeMove(t, 0, 1, 3)
	m.move()
	for name, got := range map[string]*prtp.Packet{
		"the old stream forwards the next packet": m.old.deliver(0, m.old.frame(4)),
		"the old stream forwards a late packet":   m.old.deliver(0, m.old.frame(2)),
	} {
		if got != nil {
			t.Errorf("%s as number %d", name, got.SequenceNumber)
		}
	}
	if got := append(m.old.nack(m.sent[1].SequenceNumber), m.old.padding(1)...); len(got) > 0 {
		t.Errorf("the old stream sends RTX: %v", got)
	}
}

func TestSuccessorProtectsNoNumberOfTheOldStream(t *testing.T) {
	m := beforeMove(t, 0, 1, 3)
	next := m.next
	next.inherit(m.old.Supersede(m.old.now), next.now)
	for frame, want := range []int{0, 0, 0, 0, 1} {
		if got := next.receive(func(out *transport.Batch) { next.add(next.frame(frame), out) }); len(got) != want {
			t.Errorf("frame %d: %v", frame, got)
		}
	}
}

func TestLatePacketTakesNoNumberOfAnotherVariant(t *testing.T) {
	s := newSubscriber(t, Video, "VP8", "l", "h")
	s.begun(0, s.frame(0))
	for n := range 5 {
		s.rewrite.packet(s.frame(n))
	}
	s.begun(1, s.frame(10))
	if numbers, ok := s.rewrite.packet(s.frame(3)); ok {
		t.Errorf("it gets the number %d, and the last one was %d", numbers.extended, s.rewrite.last)
	}
}

// Pion counts the wraps itself, so it cannot open a packet whose rollover counter has stayed behind.
func TestRTXIndexesGrowThroughAWrapAndAMove(t *testing.T) {
	m := beforeMove(t, 0, 1)
	m.old.repair.sequence, m.next.srtp = 1<<16-4, m.old.srtp
	got := append(m.old.padding(2), m.old.nack(m.sent[1].SequenceNumber)...)
	got = append(got, m.old.padding(2)...)
	m.move(0, 1)
	got = append(append(got, m.next.padding(1)...), m.nack(m.sent[1].SequenceNumber)...)
	if len(got) != 7 {
		t.Fatalf("%d packets", len(got))
	}
	for i, p := range got {
		if p.SequenceNumber != uint16(1<<16-3+i) {
			t.Errorf("packet %d has the number %d", i, p.SequenceNumber)
		}
	}
}

func TestBlankPacketsCountAWrap(t *testing.T) {
	s := newSubscriber(t, Audio, "opus")
	s.rewrite.last = 2<<16 - 3
	if got := s.blanks(8); len(got) != 4 || got[3].SequenceNumber != 1 {
		t.Errorf("got %v", got)
	}
}

// Its retransmissions would protect new bytes under the numbers of the old stream.
func TestStreamWithoutRTXContinuesFromAKeyFrame(t *testing.T) {
	m, next := beforeMove(t, 0, 1), newSubscriberWithoutRTX(t)
	next.track.lineage = m.old.track.lineage
	if next.inherit(m.old.Supersede(m.old.now), next.now) {
		t.Error("it continues with the next packet")
	}
}

func TestNumberThatLeftTheLogIsNotSealedAgain(t *testing.T) {
	s := newSubscriberWithoutRTX(t)
	s.deliver(0, s.frame(0))
	first := s.rewrite.last
	write := func(number uint64, frame int) int {
		return len(s.receive(func(out *transport.Batch) { s.writeLogged(s.frame(frame), rewritten{extended: number}, out) }))
	}
	if write(first+uint64(len(s.downTrack.sealed)), 1) != 1 || write(first, 2) != 0 {
		t.Error("a number must be sealed once")
	}
}

// idleHandler belongs to a session that no client reaches.
type idleHandler struct{ transport.Handler }

func (idleHandler) Tick(int64) {}

func TestSubscriptionContinuesItsPredecessor(t *testing.T) {
	socket, err := transport.Listen(transport.Options{ListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	session, err := socket.NewSession("peer", idleHandler{})
	if err != nil {
		t.Fatal(err)
	}
	m, link := beforeMove(t, 0, 1), testLink()
	keys := append(binary.BigEndian.AppendUint16(nil, uint16(srtp.AEADAES128)), make([]byte, srtp.AEADAES128.MaterialSize())...)
	link.down.transport.Store(session)
	if err := session.Import(keys, transport.Inherited{}); err != nil || link.CanSend() {
		t.Fatalf("%v; it can send while the other node does: %t", err, link.CanSend())
	}
	if err := session.StartSending(nil); err != nil {
		t.Fatal(err)
	}
	m.old.repair.sequence = 1 << 20
	previous := m.old.Supersede(m.old.now)
	stream, _ := link.Subscribe(Subscription{Track: m.next.track, Format: m.old.codec, SSRC: 7, RTX: 8, Paused: true, Previous: &previous})
	if next := stream.Supersede(m.old.now); next.Last != previous.Last || next.Repair != previous.Repair {
		t.Errorf("%+v after %+v", next, previous)
	}
}
