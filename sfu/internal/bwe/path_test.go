package bwe

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/internal/allocator"
)

const millisecond = int64(time.Millisecond)

// path is a simulated way to a subscriber: a bottleneck with a queue, a delay,
// random loss, and a receiver that reports every 100 ms.
type path struct {
	t        *testing.T
	e        *Estimator
	capacity int // bit/s
	queue    int64
	loss     float64
	jitter   int64
	delay    int64
	stalls   [2]int64 // every so often the receiver's machine does nothing for so long
	outages  [2]int64 // every so often all packets are lost for so long
	policer  int      // bit/s; a token bucket of 100 ms, without a queue
	reorder  bool     // jitter lets packets overtake
	silent   bool     // there is no audio
	tcp      *reno    // another flow at the bottleneck
	random   *rand.Rand

	now       int64
	seq       uint16
	free      int64 // when the bottleneck is idle again
	newest    int64 // arrival of the last packet
	tokens    float64
	arrived   map[uint16]int64
	base      uint16
	report    int64
	carry     float64
	video     allocator.Track
	wanted    int
	probed    int
	delivered int // bytes
	overflows int // our packets that found the queue full
}

// newPath sends a video with these steps, and 60 kbit/s of audio.
func newPath(t *testing.T, capacity int, steps ...int) *path {
	top := len(steps) - 1
	return &path{
		t: t, e: New(300_000), capacity: capacity, queue: 300 * millisecond, jitter: 2 * millisecond, delay: 20 * millisecond,
		random: rand.New(rand.NewPCG(1, 2)), arrived: map[uint16]int64{}, now: 1e9, video: allocator.Track{Steps: steps, Current: top, Granted: top},
	}
}

const audioRate = 60_000

// enqueue reports whether the bottleneck has room for a packet.
func (p *path) enqueue(size int) bool {
	begin := max(p.free, p.now)
	if begin-p.now > p.queue {
		return false
	}
	p.free = begin + int64(size)*8*1e9/int64(p.capacity)
	return true
}

func (p *path) send(size int) {
	seq := p.seq
	p.seq++
	p.e.Sent(seq, size, p.now)
	if every := p.outages[0]; every > 0 && p.now%every < p.outages[1] || p.random.Float64() < p.loss {
		return
	}
	if p.policer > 0 {
		if p.tokens < float64(size) {
			return
		}
		p.tokens -= float64(size)
	}
	if !p.enqueue(size) {
		p.overflows++
		return
	}
	at := p.free + p.delay + p.random.Int64N(p.jitter)
	if every, length := p.stalls[0], p.stalls[1]; every > 0 && at%every < length {
		at += length - at%every
	}
	p.newest = max(p.newest, at)
	if p.arrived[seq] = p.newest; p.reorder {
		p.arrived[seq] = at
	}
	p.delivered += size
}

// reno is a TCP download (RFC 5681) with a base RTT of 80 ms.
type reno struct {
	window, threshold float64 // segments
	flight            []segment
	recovered         int64
	delivered         int
}

type segment struct {
	acked int64
	lost  bool
}

func (r *reno) step(p *path) {
	for ; len(r.flight) > 0 && r.flight[0].acked <= p.now; r.flight = r.flight[1:] {
		switch {
		case r.flight[0].lost && p.now > r.recovered:
			r.window = max(0.7*r.window, 2)
			r.threshold, r.recovered = r.window, p.free+80*millisecond
		case r.window < r.threshold:
			r.window++
		default:
			r.window += 0.53 / r.window
		}
	}
	for len(r.flight) < int(r.window) {
		ok := p.enqueue(1500)
		if ok {
			r.delivered += 1500
		}
		r.flight = append(r.flight, segment{p.free + 80*millisecond, !ok})
	}
}

// feedback reports what has arrived by now.
func (p *path) feedback() {
	newest, any := p.base, false
	for s := p.base; s != p.seq; s++ {
		if at, ok := p.arrived[s]; ok && at <= p.now {
			newest, any = s, true
		}
	}
	if !any {
		return
	}
	fb := &rtcp.TransportLayerCC{BaseSequenceNumber: p.base}
	first := true
	var last int64
	for s := p.base; s != newest+1; s++ {
		at, ok := p.arrived[s]
		symbol := uint16(rtcp.TypeTCCPacketNotReceived)
		if ok && at <= p.now {
			if first {
				fb.ReferenceTime = uint32(at/referenceUnit) & 0xffffff
				last, first = at/referenceUnit*referenceUnit, false
			}
			delta := (at - last) / 250_000 * 250
			last += delta * 1000
			fb.RecvDeltas = append(fb.RecvDeltas, &rtcp.RecvDelta{Delta: delta})
			symbol = rtcp.TypeTCCPacketReceivedLargeDelta
			delete(p.arrived, s)
		}
		vector := &rtcp.RunLengthChunk{PacketStatusSymbol: symbol, RunLength: 1}
		fb.PacketChunks = append(fb.PacketChunks, vector)
		fb.PacketStatusCount++
	}
	p.base = newest + 1
	for s := p.base - 200; s != p.base; s++ { // a late packet is reported on its own
		if at, ok := p.arrived[s]; ok && at <= p.now {
			delete(p.arrived, s)
			p.e.Feedback(&rtcp.TransportLayerCC{
				BaseSequenceNumber: s, PacketStatusCount: 1, ReferenceTime: uint32(at / referenceUnit),
				PacketChunks: []rtcp.PacketStatusChunk{&rtcp.RunLengthChunk{PacketStatusSymbol: rtcp.TypeTCCPacketReceivedLargeDelta, RunLength: 1}},
				RecvDeltas:   []*rtcp.RecvDelta{{Delta: at % referenceUnit / 1000}},
			}, p.now)
		}
	}
	p.e.Feedback(fb, p.now)
}

// run sends frames of video at 30 per second, audio, and padding as asked for.
func (p *path) run(d time.Duration, until func() bool) (elapsed time.Duration) {
	start := p.now
	for p.now-start < int64(d) {
		p.now += 10 * millisecond
		p.tokens = min(p.tokens+float64(p.policer)/800, float64(p.policer)/80)
		p.carry += float64(p.video.Rate()) / 8 / 100
		if p.tcp != nil && p.random.IntN(2) == 0 {
			p.tcp.step(p)
		}
		if (p.now/millisecond)%20 == 0 && !p.silent {
			p.send(audioRate / 8 / 50)
		}
		for ; (p.now/millisecond)%30 == 0 && p.carry >= 1000; p.carry -= 1000 {
			p.send(1000)
		}
		for n := p.e.Probe(p.now, p.wanted); n > 0; n -= 255 {
			p.send(255)
			p.probed += 255
		}
		if p.tcp != nil {
			p.tcp.step(p)
		}
		if p.now >= p.report {
			p.feedback()
			p.allocate()
			p.report = p.now + 100*millisecond
		}
		if until != nil && until() {
			return time.Duration(p.now - start)
		}
	}
	return d
}

func (p *path) allocate() {
	budget := Most
	if p.e.State().Limited {
		budget = p.e.Estimate() - audioRate
	}
	tracks := []allocator.Track{p.video}
	allocator.Allocate(budget, tracks)
	p.video = tracks[0]
	p.video.Current = p.video.Granted
	if p.wanted = allocator.Wanted(tracks); p.wanted > 0 {
		p.wanted += audioRate
	}
}

// shares runs for a while and returns the share of the time at each step; paused is -1.
func (p *path) shares(d time.Duration) (shares map[int]float64, changes int) {
	shares = map[int]float64{}
	last := p.video.Current
	p.run(d, func() bool {
		shares[p.video.Current]++
		if p.video.Current != last {
			changes, last = changes+1, p.video.Current
		}
		return false
	})
	for step := range shares {
		shares[step] = math.Round(1000*shares[step]*float64(10*time.Millisecond)/float64(d)) / 1000
	}
	p.t.Logf("time at each step %v, %d changes, estimate %d, %+v", shares, changes, p.e.Estimate(), p.e.State())
	return shares, changes
}

var simulcast = []int{150_000, 500_000, 1_500_000}

// at waits for a step of the video.
func (p *path) at(step int, limit time.Duration) {
	p.t.Helper()
	took := p.run(limit, func() bool { return p.video.Current == step })
	if p.video.Current != step {
		p.t.Fatalf("step %d after %v, want %d (estimate %d)", p.video.Current, limit, step, p.e.Estimate())
	}
	p.t.Logf("step %d after %v (simulated), estimate %d", step, took, p.e.Estimate())
}
