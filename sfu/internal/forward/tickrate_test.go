package forward

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

func TestUplinkTicksRarelyOnlyWhileItIsStable(t *testing.T) {
	u := testUplink(t) // its clock stays at 0
	send := func(sequence uint16, arrival int64) {
		p, err := u.pool.New(rtp.Header{PayloadType: 98, SSRC: 11, Sequence: sequence}, []byte{0x65, 0x88, 0})
		if err != nil {
			t.Fatal(err)
		}
		p.Arrival = arrival
		u.take([]*rtp.Packet{p})
	}
	expect := func(when string, now int64, video, audio time.Duration) {
		if v, a := u.stability.period(true, now), u.stability.period(false, now); v != video || a != audio {
			t.Errorf("%s: %v with video and %v without", when, v, a)
		}
	}
	send(1, -rampUpTime)
	expect("at the start", -1, 0, 0)
	send(2, 0)
	expect("after the start", 0, stableVideoTick, stableAudioTick)
	send(4, 0)
	expect("after a loss", lossMemory-1, 0, 0)
	expect("long after it", lossMemory, stableVideoTick, stableAudioTick)
}

func TestSimulcastSubscriberIsSettledOnlyWithItsTarget(t *testing.T) {
	s := newSubscriber(t, Video, "VP8", "l", "m", "h")
	keyFrame := func(variant int) {
		s.track.variants[variant].active.Store(true)
		s.choose(s.now)
		s.deliver(variant, s.packet(0, 0, true, vp8Payload(0, true, 10)))
	}
	if keyFrame(0); s.choose(s.now) {
		t.Error("settled below its target")
	}
	if keyFrame(1); !s.choose(s.now) {
		t.Error("not settled with its target")
	}
	if s.track.variants[1].active.Store(false); s.choose(s.now) {
		t.Error("settled on a layer that has stopped")
	}
}
