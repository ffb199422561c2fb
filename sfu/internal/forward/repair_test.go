package forward

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/bwe"
	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

func TestRetransmissionLimits(t *testing.T) {
	s := newSubscriber(t, Video, "VP8")
	s.down.roundTrip.Store(100 * ms)
	var numbers []uint16
	for n := range 100 {
		numbers = append(numbers, s.deliver(0, s.packet(n, uint32(n), true, vp8Payload(n, true, 1000))).SequenceNumber)
	}
	expect := func(what string, after int64, want int, numbers ...uint16) {
		t.Helper()
		if s.now += after * ms; len(s.nack(numbers...)) != want {
			t.Errorf("%s: %d packets, want %d", what, len(s.sealed), want)
		}
	}
	expect("the first NACK", 0, 1, numbers[1])
	expect("within the RTT", 50, 0, numbers[1])
	expect("the second", 50, 1, numbers[1])
	expect("the third", 100, 1, numbers[1])
	expect("the fourth", 100, 0, numbers[1])
	if s.choose(s.now); len(s.requested) != 1 {
		t.Errorf("%d keyframe requests after the last retry", len(s.requested))
	}
	s.down.bandwidth.copies, s.down.bandwidth.state.RandomLoss = 3, 0.2
	expect("under random loss", 100, 3, numbers[2])

	b := &s.down.bandwidth
	b.limited.Store(true)
	b.copies, b.repairRate = 1, 100_000
	expect("400 ms of a small budget", 0, 5, numbers[10:]...)
	expect("and 200 ms more", 200, 2, numbers[20:]...)
	s.deliver(0, s.packet(100, 100, true, vp8Payload(0, true, 1000)))
	expect("before the last keyframe", 400, 0, numbers[50:]...)
}

func TestScreenGetsMoreRetries(t *testing.T) {
	s := newSubscriber(t, Video, "VP8")
	s.track.screen.Store(true)
	number, answers := s.deliver(0, s.packet(0, 0, true, vp8Payload(0, true, 1000))).SequenceNumber, 0
	for range 2 * maxScreenRetries {
		s.now += 50 * ms
		answers += len(s.nack(number))
	}
	if answers != maxScreenRetries {
		t.Errorf("%d answers", answers)
	}
}

func TestQueuedRetransmissionIsNotRepeated(t *testing.T) {
	s := newSubscriber(t, Video, "VP8")
	s.down.roundTrip.Store(100 * ms)
	number := s.deliver(0, s.packet(0, 0, true, vp8Payload(0, true, 1000))).SequenceNumber
	s.retries.dequeued(number, s.now) // a backfill may leave the pacer before the first NACK
	s.nack(number)
	s.retries.of(number).queued = true
	if s.now += 300 * ms; len(s.nack(number)) != 0 {
		t.Error("repeated while it is queued")
	}
	s.retries.dequeued(number, s.now)
	if s.now += 50 * ms; len(s.nack(number)) != 0 {
		t.Error("repeated within an RTT after it has left")
	}
	if s.now += 50 * ms; len(s.nack(number)) != 1 {
		t.Error("not repeated an RTT after it has left")
	}
	s.retries.of(number).queued = true
	if s.stop(); s.retries.of(number).queued {
		t.Error("a discarded packet blocks the next one with its number")
	}
}

// A subscriber that asks all the time causes one keyframe in 5 s, and its last request is not lost.
func TestKeyFrameBackoff(t *testing.T) {
	var k keyFrameBackoff
	var passed []int64
	for at := int64(100); at < 60_000; at += 100 {
		if at <= 15_000 || at == 40_000 || at == 40_500 {
			k.want(at * ms)
		}
		if k.due(at * ms) {
			passed = append(passed, at)
		}
	}
	if want := []int64{100, 600, 1600, 3600, 7600, 12_600, 17_600, 40_000, 40_500}; !slices.Equal(passed, want) {
		t.Errorf("passed on at %v", passed)
	}
}

func opus(n int) []byte { return bytes.Repeat([]byte{byte(n)}, 80) }

func TestREDToSubscribers(t *testing.T) {
	s := newSubscriber(t, Audio, "opus")
	for n, c := range []struct {
		offered  uint8
		distance int32
		blocks   int
	}{{63, 3, 0}, {63, 3, 1}, {63, 0, 0}, {63, 1, 1}, {63, 3, 3}, {0, 3, 0}} {
		s.codec.RED = c.offered
		s.audio.distance.Store(c.distance)
		want, payloadType := opus(n), uint8(100)
		if c.blocks > 0 {
			var blocks []red.Block
			for back := c.blocks; back > 0; back-- {
				blocks = append(blocks, red.Block{PayloadType: 100, Offset: uint32(960 * back), Data: opus(n - back)})
			}
			want, payloadType = red.Append(nil, blocks, red.Block{PayloadType: 100, Data: want}), 63
		}
		if got := s.deliver(0, s.packet(n, uint32(960*n), false, opus(n))); got.PayloadType != payloadType || !bytes.Equal(got.Payload, want) {
			t.Errorf("packet %d: type %d, % x", n, got.PayloadType, got.Payload)
		}
	}
}

// A queue turns RED on before there is loss, as far as the margin above the estimate allows.
func TestREDInAQueue(t *testing.T) {
	const rate = 30_000
	for _, c := range []struct {
		estimate        int
		queued          bool
		loss            float64
		counted, copies int
	}{
		{1_500_000, false, 0, 0, 0}, {1_500_000, true, 0, 0, 3}, {400_000, true, 0, 0, 1}, {170_000, true, 0, 0, 0},
		{1_500_000, true, 0.01, 1, 3}, {1_500_000, true, 0.2, 3, 3},
	} {
		s := newSubscriber(t, Audio, "opus")
		s.codec.RED = 63
		s.deliver(0, s.packet(0, 0, false, opus(0)))
		s.track.variants[0].measured.Store(rate)
		b := &s.down.bandwidth
		b.estimate, b.state = c.estimate, bwe.State{Limited: true, Queued: c.queued, Loss: c.loss}
		audio, preventive := s.down.allocateAudio(s.now)
		if copies := int(s.audio.distance.Load()); copies != c.copies || audio != (1+c.counted)*rate || audio+preventive != (1+copies)*rate {
			t.Errorf("%+v: %d copies, %d and %d bit/s", c, copies, audio, preventive)
		}
	}
}

// Without any loss, a publisher is asked for RED from the start of a queue until 5 s after its end.
func TestREDInAnUplinkQueue(t *testing.T) {
	queue := func(at int64) int64 { return max(min((at-10_000)/2, 140, (13_000-at)/2), 0) }
	stalls := func(at int64) int64 { return max(300-at%1000, 0) }
	for name, c := range map[string]struct {
		size  int
		delay func(at int64) int64 // ms
		want  bool
	}{"a TCP upload": {1000, queue, true}, "a narrow link": {100, queue, false}, "a stalling receiver": {1000, stalls, false}} {
		u := testUplink(t)
		for at := int64(0); at < 20_000; at += 10 {
			now := int64(time.Hour) + (at+c.delay(at))*ms
			u.inbound.Arrived(uint16(at/10), uint32(at<<18/1000), c.size, now)
			u.packets++
			u.followLoss(now)
			want, checked := map[int64]bool{9000: false, 10_200: c.want, 17_000: c.want, 19_000: false}[at]
			if on, _ := u.redundancy.Update(0, 0, now); checked && on != want {
				t.Errorf("%s: RED is %v after %d ms", name, on, at)
			}
		}
	}
}

// A retransmission is the same ciphertext, whatever the distance is by then. What RED has
// supplied is not retransmitted.
func TestAudioRetransmission(t *testing.T) {
	s := newSubscriber(t, Audio, "opus")
	s.codec.RED = 63
	first := s.deliver(0, s.packet(0, 0, false, opus(0))).SequenceNumber
	s.nack(first)
	sent := [][]byte{nil}
	for n := 1; n < 10; n++ {
		s.audio.distance.Store(int32(n / 5))
		s.deliver(0, s.packet(n, uint32(960*n), false, opus(n)))
		sent = append(sent, s.sealed[0])
	}
	for _, c := range []struct{ missing, want []uint16 }{{[]uint16{2}, []uint16{2}}, {[]uint16{5}, nil}, {[]uint16{7, 8}, []uint16{7}}} {
		var numbers []uint16
		for _, n := range c.missing {
			numbers = append(numbers, first+n)
		}
		s.nack(numbers...)
		if !slices.EqualFunc(s.sealed, c.want, func(got []byte, n uint16) bool { return bytes.Equal(got, sent[n]) }) {
			t.Errorf("missing %v: %d packets", c.missing, len(s.sealed))
		}
	}
}

func TestREDAllocatesNothing(t *testing.T) {
	s := newSubscriber(t, Audio, "opus")
	s.codec.RED, s.audio.kept = 63, make([]sealedPacket, keptAudio)
	s.audio.distance.Store(red.MaxDistance)
	var packets [][]*rtp.Packet
	for n := range 600 {
		packets = append(packets, []*rtp.Packet{s.packet(n, uint32(960*n), false, opus(n))})
	}
	route, out := &transport.Route{}, &transport.Batch{}
	step := func() {
		out.Begin(route)
		s.fill(0, s.track.variants[0].take(packets[0]), out)
		packets = packets[1:]
	}
	for range 2 * keptAudio {
		step()
	}
	if n := testing.AllocsPerRun(500, step); n != 0 || s.link.tally.Redundant.Load() < 500 {
		t.Errorf("%v allocations per packet", n)
	}
}

// collector keeps the payloads of a track by sequence number.
type collector map[uint16][]byte

func (c *collector) Forward(_ int, batch []*rtp.Packet) {
	for _, p := range batch {
		(*c)[uint16(p.Extended)] = bytes.Clone(p.Bytes()[p.HeaderLen():])
	}
}

func (*collector) Ended() {}

// Tracks get plain Opus. RED fills gaps, and a malformed packet counts as one.
func TestREDFromPublishers(t *testing.T) {
	u, got := testUplink(t), collector{}
	u.config.Load().mids["2"].track.track.Load().Subscribe(&got)
	send := func(n int, payload []byte) {
		p, err := u.pool.New(rtp.Header{PayloadType: 63, Sequence: uint16(n), Timestamp: uint32(960 * n), SSRC: 21}, payload)
		if err != nil {
			t.Fatal(err)
		}
		p.Arrival = int64(n) * int64(20*time.Millisecond)
		u.take([]*rtp.Packet{p})
	}
	with := func(n int, distances ...int) []byte {
		var blocks []red.Block
		for _, back := range distances {
			blocks = append(blocks, red.Block{PayloadType: 100, Offset: uint32(960 * back), Data: opus(n - back)})
		}
		return red.Append(nil, blocks, red.Block{PayloadType: 100, Data: opus(n)})
	}
	send(10, with(10, 1))
	send(12, with(12, 1))
	send(13, with(13, 1)[:40])
	send(14, with(14, 1))
	send(18, with(18, 2, 1)) // too far for 15
	send(20, with(20, 2))    // does not have 19
	send(21, []byte{0, 1})   // of another codec
	send(30, with(30))
	send(33, with(33, 2)) // has 31, which must not take the number of 32
	send(31, with(31))
	send(32, with(32))
	send(36, with(36, 1))
	send(35, with(35, 1)) // late, and the only one with 34
	want := []int{10, 11, 12, 13, 14, 16, 17, 18, 20, 30, 31, 32, 33, 34, 35, 36}
	for _, n := range want {
		if !bytes.Equal(got[uint16(n)], opus(n)) {
			t.Errorf("packet %d: % x", n, got[uint16(n)])
		}
	}
	if len(got) != len(want) || u.tally.Recovered.Load() != 7 || u.tally.Malformed.Load() != 2 {
		t.Errorf("%d packets, %d recovered, %d malformed", len(got), u.tally.Recovered.Load(), u.tally.Malformed.Load())
	}
}
