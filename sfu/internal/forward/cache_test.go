package forward

import (
	"testing"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// newCachedSubscriber subscribes to a source that sends one keyframe, as frame 0.
func newCachedSubscriber(t *testing.T) (s *subscriber, frame func(n int) *rtp.Packet) {
	s = newSubscriber(t, Video, "VP8")
	s.track = newTrack("a", TrackConfig{ID: "t", Kind: Video, Codec: "VP8", ClockRate: 90000}, func(int) {})
	return s, func(n int) *rtp.Packet {
		s.now += 100 * ms
		return s.packet(n, uint32(9000*n), true, vp8Payload(n, true, 992))
	}
}

func TestLimitedSubscriberStartsFromACacheThatFits(t *testing.T) {
	const frames, bits = 20, 20 * 1000 * 8
	for _, c := range []struct {
		name          string
		granted, rate int
		starts        bool
	}{
		{"it fits", 80_000, bits / catchUpSeconds, true},
		{"it is too large", 80_000, bits/catchUpSeconds - 1, false},
		{"before the allocation", 0, 10 * bits, false},
	} {
		s, frame := newCachedSubscriber(t)
		for n := range frames - 1 {
			s.track.variants[0].take([]*rtp.Packet{frame(n)})
		}
		s.down.bandwidth.limited.Store(true)
		s.down.bandwidth.spareRate.Store(int64(c.rate))
		s.choice.grantedRate = c.granted
		if first := s.deliver(0, frame(frames-1)); (first != nil) != c.starts || c.starts && len(s.sealed) != frames {
			t.Errorf("%s: %d packets", c.name, len(s.sealed))
		}
	}
}

// The cache of a remote track arrives after its live packets, and out of order if the trunk loses some.
func TestSubscriberOfARemoteTrackWaitsForTheWholeCache(t *testing.T) {
	s, frame := newCachedSubscriber(t)
	s.track.shadow = true
	remote, live := &Import{track: s.track}, 10
	for _, cached := range [][]int{nil, {1, 2, 3}, {0}, {4, 5, 7, 8, 9}, nil, nil, nil, nil, nil, nil, nil, nil, nil, nil} {
		for _, n := range cached {
			s.now -= 100 * ms
			remote.takeCache(0, []*rtp.Packet{frame(n)})
		}
		if s.deliver(0, frame(live)) != nil {
			t.Fatalf("it starts at frame %d, with an incomplete cache", live)
		}
		live++
	}
	remote.takeCache(0, []*rtp.Packet{frame(6)})
	first := s.deliver(0, frame(live))
	if first == nil || first.Payload[7] != 0 || len(s.sealed) != live+1 {
		t.Fatalf("%d packets, want %d from the keyframe on", len(s.sealed), live+1)
	}
	if behind := s.rewrite.lastRTP - first.Timestamp; behind > uint32(9000*live/fastForwardRate) {
		t.Errorf("the player stays %d ticks behind", behind)
	}
}
