package forward

import (
	"testing"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/transport"
)

func TestKeyFrameRequestsAfterAStall(t *testing.T) {
	arrived := func(base, count, received uint16) rtcp.Packet {
		return &rtcp.TransportLayerCC{BaseSequenceNumber: base, PacketStatusCount: count, RecvDeltas: make([]*rtcp.RecvDelta, received)}
	}
	pli, nack, all := &rtcp.PictureLossIndication{}, &rtcp.TransportLayerNack{MediaSSRC: 1}, arrived(11, 300, 300)
	for _, c := range []struct {
		name     string
		silence  int64
		sent     uint32        // during the silence
		feedback []rtcp.Packet // 200 ms apart
		want     int           // how many of them it takes until the publisher is asked; 0: it is not
	}{
		{"a stall", 4000 * ms, 300, []rtcp.Packet{pli, all, arrived(311, 5, 5), arrived(316, 5, 4), nack}, 0},
		{"a stall, with the feedback first", 4000 * ms, 300, []rtcp.Packet{all, pli}, 0},
		{"a repeated request", 4000 * ms, 300, []rtcp.Packet{pli, all, pli, pli}, 4},
		{"a full socket", 4000 * ms, 300, []rtcp.Packet{pli, arrived(11, 200, 200), arrived(211, 100, 1)}, 3},
		{"an outage", 4000 * ms, 300, []rtcp.Packet{pli, nack}, 2},
		{"an outage, with the NACK first", 4000 * ms, 300, []rtcp.Packet{nack, pli}, 2},
		{"an outage too long for NACKs", 40_000 * ms, 3000, []rtcp.Packet{pli, arrived(3000, 11, 11)}, 2},
		{"a short pause", 1500 * ms, 300, []rtcp.Packet{pli}, 1},
		{"nothing to report", 4000 * ms, 0, []rtcp.Packet{pli}, 1},
	} {
		s := newSubscriber(t, Video, "VP8")
		s.deliver(0, s.packet(0, 0, true, vp8Payload(0, true, 10)))
		s.down.transport.Store(&transport.Session{})
		pli.MediaSSRC, s.requested = s.ssrc, nil
		s.down.feedback(arrived(1, 10, 10), s.now)
		s.down.sequence.Store(10 + c.sent)
		s.now += c.silence
		s.down.stall.tick(uint16(s.down.sequence.Load()), s.now)
		got := 0
		for i, p := range c.feedback {
			if s.down.feedback(p, s.now+int64(i)*200*ms); got == 0 && len(s.requested) > 0 {
				got = i + 1
			}
		}
		if got != c.want {
			t.Errorf("%s: the publisher is asked after %d packets, want %d", c.name, got, c.want)
		}
	}
}

func TestQuietDownlinkIsNoStall(t *testing.T) {
	s := newSubscriber(t, Video, "VP8")
	s.down.sequence.Store(10)
	s.down.stall.requests(&rtcp.TransportLayerCC{BaseSequenceNumber: 1, PacketStatusCount: 10, RecvDeltas: make([]*rtcp.RecvDelta, 10)}, s.now)
	s.now += 2 * minStall
	s.down.tick(s.now)
	if got := s.down.stall.requests(&rtcp.PictureLossIndication{MediaSSRC: 1}, s.now); len(got) != 1 {
		t.Error("the request is withheld, although no feedback was due")
	}
}
