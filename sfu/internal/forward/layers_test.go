package forward

import (
	"bytes"
	"slices"
	"testing"

	"github.com/pion/rtp/codecs"
	"pgregory.net/rapid"

	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/rtp"
)

func (s *subscriber) limit(layer svc.Layer) {
	s.down.bandwidth.limited.Store(true)
	s.setGrant(step{0, layer}, 1)
	s.choose(s.now)
}

// Dropped temporal layers leave no gap in sequence numbers or picture IDs, and return at sync
// frames without a keyframe.
func TestTemporalLayers(t *testing.T) {
	s := newSubscriber(t, Video, "VP8")
	var frames []int
	var sequence uint16
	for n := range 28 {
		if layer, change := map[int]uint8{4: 1, 9: 0, 19: 2}[n]; change {
			s.limit(svc.Layer{Temporal: layer})
		}
		for part := range 2 {
			got := s.deliver(0, s.packet(2*n+part, uint32(3000*n), part == 1, vp8Payload(n, part == 0, 10)))
			if got == nil {
				continue
			}
			var vp8 codecs.VP8Packet
			if _, err := vp8.Unmarshal(got.Payload); err != nil {
				t.Fatal(err)
			}
			if part == 0 {
				frames = append(frames, n)
			}
			if int(vp8.PictureID) != len(frames)-1 || n+part > 0 && got.SequenceNumber != sequence+1 {
				t.Fatalf("frame %d: picture ID %d, number %d after %d", n, vp8.PictureID, got.SequenceNumber, sequence)
			}
			sequence = got.SequenceNumber
		}
	}
	// Layer 1 returns at frame 26. The sync frame of layer 2 before it is too early.
	if want := []int{0, 1, 2, 3, 4, 6, 8, 12, 16, 20, 24, 26}; !slices.Equal(frames, want) || len(s.requested) > 0 {
		t.Errorf("frames %v, want %v; keyframe requests %v", frames, want, s.requested)
	}
}

// However the uplink reorders packets and the layers change, each number is used once, no number
// stays unused, frames are whole, and a retransmission finds the same packet.
func TestDroppedLayersUnderReordering(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := newSubscriber(t, Video, "VP8")
		s.down.bandwidth.repairRate = leastRepairRate
		var late []*rtp.Packet
		payloads, parts := map[uint16][]byte{}, map[byte]int{}
		deliver := func(p *rtp.Packet) {
			if got := s.deliver(0, p); got != nil {
				if _, twice := payloads[got.SequenceNumber]; twice {
					r.Fatalf("number %d twice", got.SequenceNumber)
				}
				if payloads[got.SequenceNumber] = got.Payload; len(got.Payload) > 0 {
					parts[got.Payload[7]]++
				}
			}
		}
		for number := range 3 * 24 {
			if number > 0 && rapid.IntRange(0, 9).Draw(r, "change") == 0 {
				s.limit(svc.Layer{Temporal: uint8(rapid.IntRange(0, 2).Draw(r, "layer"))})
			}
			p := s.packet(number, uint32(number/3*3000), number%3 == 2, vp8Payload(number/3, number%3 == 0, number))
			if number > 0 && rapid.IntRange(0, 4).Draw(r, "late") == 0 {
				late = append(late, p)
			} else {
				deliver(p)
			}
		}
		for _, p := range late {
			deliver(p)
		}
		first := s.rewrite.last + 1 - uint64(len(payloads))
		for n := first; n <= s.rewrite.last; n++ {
			want, ok := payloads[uint16(n)]
			got := s.nack(uint16(n))
			if !ok || len(got) != min(len(want), 1) || len(got) == 1 && !bytes.Equal(got[0].Payload[2:], want) {
				r.Fatalf("number %d: sent %v, retransmitted %v", n, ok, got)
			}
		}
		for frame, count := range parts {
			if count != 3 {
				r.Fatalf("%d of 3 packets of frame %d", count, frame)
			}
		}
	})
}

// The last forwarded spatial layer carries the marker, and a higher one waits for a keyframe.
func TestSpatialLayers(t *testing.T) {
	s := newSubscriber(t, Video, "VP9")
	s.track.variants[0].layers.Store(&svc.Rates{{1}, {1}, {1}})
	number := 0
	frame := func(key bool) (markers []bool) {
		for spatial := range byte(3) {
			flags := byte(0xfc)
			if key {
				flags &^= 0x40
			}
			if got := s.deliver(0, s.packet(number, uint32(number/3), spatial == 2, []byte{flags, byte(number / 3), spatial << 1, 0})); got != nil {
				markers = append(markers, got.Marker)
			}
			number++
		}
		return markers
	}
	for i, c := range []struct {
		rid       string
		key       bool
		markers   []bool
		requested int
	}{
		{"h", true, []bool{false, false, true}, 1}, {"m", false, []bool{false, true}, 1}, {"l", false, []bool{true}, 1},
		{"h", false, []bool{true}, 2}, {"h", true, []bool{false, false, true}, 3},
	} {
		s.now += 600 * ms
		s.SetTarget(Target{RID: c.rid})
		s.choose(s.now)
		if got := frame(c.key); !slices.Equal(got, c.markers) || len(s.requested) != c.requested {
			t.Errorf("step %d: markers %v, %d keyframe requests", i, got, len(s.requested))
		}
	}
}

func TestTargetByHeight(t *testing.T) {
	track := newSubscriber(t, Video, "VP8", "l", "m", "h").track
	for _, c := range []struct {
		heights [3]int
		wanted  Target
		variant int
	}{
		{[3]int{}, Target{"m", 1000}, 1},
		{[3]int{270, 540, 1080}, Target{"m", 300}, 0},
		{[3]int{270, 540, 1080}, Target{"h", 600}, 1},
		{[3]int{270, 540, 1080}, Target{"h", 0}, 2},
		{[3]int{135, 270, 540}, Target{"m", 400}, 2},
		{[3]int{180, 360}, Target{"h", 1000}, 1},
	} {
		for i, v := range track.variants {
			SetHeight(v, c.heights[i])
		}
		if track.variantFor(c.wanted) != c.variant {
			t.Errorf("%+v: variant %d", c, track.variantFor(c.wanted))
		}
	}
}

// A switch keeps the distance at which the frames were sampled, whatever the uplink's queue added.
func TestSwitchKeepsLipSync(t *testing.T) {
	s := newSubscriber(t, Video, "VP8", "l", "h")
	s.track.variants[0].SetClock(Clock{Timestamp: 1000, At: s.now})
	s.track.variants[1].SetClock(Clock{Timestamp: 500_000, At: s.now})
	s.choice.pending = 1
	before := s.deliver(1, s.packet(1, 500_000, true, vp8Payload(0, true, 0)))
	s.now, s.choice.pending = s.now+650*ms, 0
	if after := s.deliver(0, s.packet(1, 1000+4500, true, vp8Payload(0, true, 0))); after.Timestamp-before.Timestamp != 4500 {
		t.Errorf("%d ticks between frames that are 4500 apart", after.Timestamp-before.Timestamp)
	}
}

func TestLayerStops(t *testing.T) {
	s := newSubscriber(t, Video, "VP8", "l", "h")
	high, number := s.track.variants[1], 0
	// run sends frames every 50 ms on the first variants.
	run := func(millis int64, variants int) {
		for end := s.now + millis*ms; s.now < end; s.now += 50 * ms {
			number++
			for _, v := range s.track.variants[:variants] {
				v.take([]*rtp.Packet{s.packet(number, 0, true, vp8Payload(0, true, 0))})
			}
			s.track.Tick(s.now)
		}
	}
	for _, c := range []struct {
		what     string
		millis   int64
		variants int
		active   bool
	}{
		{"both flow", 2000, 2, true}, {"a short outage", 400, 0, true}, {"the lower layer is back first", 50, 1, true},
		{"both again", 2000, 2, true}, {"a few frames are skipped", 250, 1, true}, {"it has stopped", 100, 1, false},
		{"it is back for a moment", 500, 2, false}, {"and stops again", 3000, 1, false},
	} {
		if run(c.millis, c.variants); high.Active() != c.active {
			t.Errorf("%s: active %v", c.what, high.Active())
		}
	}
	high.expected = true
	if run(50, 2); !high.Active() {
		t.Error("a layer that dynacast restarts is not active at its first keyframe")
	}
}

func TestDynacast(t *testing.T) {
	var c dynacast
	for _, step := range []struct {
		at         int64
		wanted     int
		subscribed bool
		rank       int
	}{
		{1, 0, false, 2}, {6900, 0, false, 2}, {9000, 0, false, 2}, {10_000, 0, false, 0},
		{11_000, 2, true, 2}, {12_000, 1, true, 2}, {14_100, 1, true, 1}, {17_200, 0, true, 0},
	} {
		if rank := c.update(step.wanted, step.subscribed, step.at*ms); rank != step.rank {
			t.Errorf("%+v: rank %d", step, rank)
		}
	}
}

func TestSinksWantLayers(t *testing.T) {
	s := newSubscriber(t, Video, "VP8", "l", "m", "h")
	expect := func(what string, rank int) {
		t.Helper()
		if s.choose(s.now); s.track.highestRank() != rank {
			t.Errorf("%s: rank %d, want %d", what, s.track.highestRank(), rank)
		}
	}
	expect("no subscriber", 0)
	s.track.Subscribe(s.downTrack)
	expect("the default target", 1)
	s.choice.paused = true
	expect("a hidden video", 0)
	relay := &Export{track: s.track}
	s.track.Subscribe(relay)
	relay.rank.Store(int32(rankOf("")))
	expect("a node that does not say", 2)
	relay.rank.Store(int32(rankOf("m")))
	expect("a node that does", 1)
	defer s.track.Tap(TapOptions{}).Close()
	expect("a component", 2)
}
