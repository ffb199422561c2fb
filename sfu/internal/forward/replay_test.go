package forward

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// TestReplay: who comes between two key frames begins with the last one, in small bursts,
// and gets everything after it once and in order.
func TestReplay(t *testing.T) {
	const ssrc, size = 7, 20 + 1007 + 16
	track := newTrack("a", TrackConfig{ID: "t", Kind: Video, Codec: "VP8", ClockRate: 90000}, func(int) {})
	var pool rtp.Pool
	number := uint16(0)
	next := func() []*rtp.Packet {
		number++
		p := vp8Packet(t, &pool, number, 3000, number, number == 1, true)
		p.Extended = 1<<16 + uint64(number)
		return track.variants[0].take([]*rtp.Packet{p})
	}
	for range 100 {
		next()
	}
	d := testDownTrack(t, track)
	var last uint16
	total := 0
	sent := func(send func(*transport.Batch)) int {
		t.Helper()
		out := &transport.Batch{}
		out.Begin(&transport.Route{})
		send(out)
		all, _ := out.Open(0)
		for ; len(all) > 0; all = all[size:] {
			if n := binary.BigEndian.Uint16(all[2:]); binary.BigEndian.Uint32(all[8:]) != ssrc || total > 0 && n != last+1 {
				t.Fatalf("number %d follows %d", n, last)
			}
			last = binary.BigEndian.Uint16(all[2:])
			total++
		}
		return out.Len()
	}
	live := func(out *transport.Batch) { d.fill(0, next(), out) }
	if n := sent(live); n != replayBurst {
		t.Errorf("it begins with %d packets", n)
	}
	for _, want := range []int{replayBurst, replayBurst, 103 - 3*replayBurst, 0} {
		if want > 0 && number < 103 {
			if n := sent(live); n != 0 {
				t.Errorf("%d packets overtake", n)
			}
		}
		if n := sent(func(out *transport.Batch) { d.follow(out) }); n != want {
			t.Errorf("%d packets instead of %d", n, want)
		}
	}
	d.live()
	if n := sent(live); n != 1 || total != int(number) {
		t.Errorf("%d packets, %d of %d in all", n, total, number)
	}
}

// A subscriber's first packet starts a keyframe: a recent one from the history, or else the next.
// Tests with a Pion client cannot assert this, because Pion may drop the first packets of a track.
func TestSubscriberStartsOnKeyFrame(t *testing.T) {
	for _, c := range []struct {
		name   string
		age    int64 // of the keyframe in the history
		frames []byte
	}{
		{"recent keyframe", 100 * ms, []byte{0, 1, 2, 0}},
		{"old keyframe", int64(keyFrameSpacing) + ms, []byte{0}},
	} {
		s := newSubscriber(t, Video, "VP8")
		number := 0
		next := func(frame int) []*rtp.Packet {
			number++
			return s.track.variants[0].take([]*rtp.Packet{s.packet(number, uint32(3000*number), true, vp8Payload(frame, true, 10))})
		}
		next(0)
		s.now += c.age
		if s.choose(s.now); len(s.requested) != 1 {
			t.Errorf("%s: %d keyframe requests, want 1", c.name, len(s.requested))
		}
		var frames []byte
		for _, frame := range []int{1, 2, 0} { // frame 0 is a keyframe
			for _, p := range s.receive(func(out *transport.Batch) { s.fill(0, next(frame), out) }) {
				frames = append(frames, p.Payload[7])
			}
		}
		if !slices.Equal(frames, c.frames) {
			t.Errorf("%s: frames %v, want %v", c.name, frames, c.frames)
		}
	}
}
