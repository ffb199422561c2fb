package bwe

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"pgregory.net/rapid"

	"github.com/fjord-media/fjord/sfu/internal/allocator"
)

// wide is a path that has carried the top step for a while.
func wide(t *testing.T, steps ...int) *path {
	p := newPath(t, 20_000_000, steps...)
	p.run(10*time.Second, nil)
	return p
}

// A subscriber is moved down within a second of a limit, and up again within 5 s of its end.
func TestLimitComesAndGoes(t *testing.T) {
	p := wide(t, simulcast...)
	p.capacity = 750_000
	p.at(1, time.Second)
	if shares, _ := p.shares(20 * time.Second); shares[1] < 0.99 {
		t.Fatalf("only %d fit", p.capacity)
	}
	p.capacity = 20_000_000
	p.at(2, 5*time.Second)
	if p.run(3*time.Second, nil); p.e.State().Limited {
		t.Error("the limit is never forgotten")
	}
}

// A limit lasts while it is real, even if everything fits: the next burst would overload the link.
func TestLimitOutlastsTheDemand(t *testing.T) {
	p := wide(t, simulcast...)
	p.capacity = 750_000
	p.at(1, time.Second)
	p.video = allocator.Track{Steps: []int{30_000}}
	if p.run(2*time.Minute, nil); !p.e.State().Limited || p.e.Estimate() > p.capacity || p.probed > 250_000 {
		t.Errorf("estimate %d after %d bytes of padding, %+v", p.e.Estimate(), p.probed, p.e.State())
	}
	p.capacity = 20_000_000
	if p.run(15*time.Second, nil); p.e.State().Limited {
		t.Errorf("a wide path is limited at %d", p.e.Estimate())
	}
}

func TestNarrowPathSettles(t *testing.T) {
	for _, queue := range []int64{20, 100, 300, 3000} {
		p := newPath(t, 400_000, simulcast...)
		p.queue = queue * millisecond
		p.run(10*time.Second, nil)
		if shares, changes := p.shares(time.Minute); changes > 4 || shares[0] < 0.95 {
			t.Errorf("queue of %d ms: the lowest step does not hold", queue)
		}
		if e := p.e.Estimate(); e < 200_000 || e > 400_000 {
			t.Errorf("queue of %d ms: estimate %d on a path of %d", queue, e, p.capacity)
		}
	}
}

// Without audio, feedback stops while the video is paused.
func TestVideoPausesAndResumes(t *testing.T) {
	for _, silent := range []bool{false, true} {
		p := wide(t, simulcast...)
		p.capacity, p.silent = 120_000, silent
		p.at(allocator.Paused, 1500*time.Millisecond)
		if shares, _ := p.shares(30 * time.Second); shares[allocator.Paused] < 0.99 {
			t.Error("video resumes on a link that cannot carry it")
		}
		p.capacity = 20_000_000
		p.at(2, 6*time.Second)
	}
}

// None of these is congestion, so a video with a single step is never paused.
func TestImpairmentsWithoutCongestion(t *testing.T) {
	for name, impair := range map[string]func(*path){
		"5 % loss":        func(p *path) { p.loss = 0.05 },
		"20 % loss":       func(p *path) { p.loss = 0.2 },
		"30 % loss":       func(p *path) { p.loss = 0.3 },
		"jitter":          func(p *path) { p.jitter = 60 * millisecond },
		"much jitter":     func(p *path) { p.jitter = 150 * millisecond },
		"reordering":      func(p *path) { p.jitter, p.reorder, p.loss = 200*millisecond, true, 0.05 },
		"a longer route":  func(p *path) { p.delay += 120 * millisecond },
		"short outages":   func(p *path) { p.outages = [2]int64{2000 * millisecond, 120 * millisecond} },
		"long outages":    func(p *path) { p.outages = [2]int64{15_000 * millisecond, 2000 * millisecond} },
		"receiver stalls": func(p *path) { p.stalls = [2]int64{1000 * millisecond, 70 * millisecond} },
		"long stalls":     func(p *path) { p.stalls = [2]int64{3000 * millisecond, 400 * millisecond} },
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(10) {
				p := wide(t, []int{1_500_000, 150_000}[seed%2])
				p.random = rand.New(rand.NewPCG(seed, 1))
				impair(p)
				if _, changes := p.shares(time.Minute); changes > 0 {
					t.Errorf("seed %d: the video was paused", seed)
				}
			}
		})
	}
}

func TestLossIsMeasured(t *testing.T) {
	p := wide(t, simulcast...)
	if s := p.e.State(); s != (State{}) {
		t.Errorf("a clean path: %+v", s)
	}
	p.loss = 0.2
	if p.run(400*time.Millisecond, nil); p.e.State().Loss < 0.05 {
		t.Errorf("after 400 ms: %+v", p.e.State())
	}
	if p.run(20*time.Second, nil); p.e.State().RandomLoss < 0.15 || p.e.State().Loss > 0.27 || p.e.State().Pace != 0 {
		t.Errorf("after 20 s: %+v", p.e.State())
	}
	p.loss = 0
	if p.run(20*time.Second, nil); p.e.State().Loss > 0.005 {
		t.Errorf("20 s after the loss: %+v", p.e.State())
	}
}

// A handover adds delay and loss at once, which looks like a full queue. The loss must still be
// reported, for RED, and video must return.
func TestLongerRouteWithLoss(t *testing.T) {
	for _, added := range []int64{49, 80} {
		for seed := range uint64(5) {
			for _, steps := range [][]int{{1}, simulcast} {
				p := wide(t, steps...)
				p.random, p.delay, p.loss = rand.New(rand.NewPCG(seed, 1)), p.delay+added*millisecond, 0.2
				p.run(3*time.Second, nil)
				reported, paused := 0, 0
				p.run(20*time.Second, func() bool {
					if p.e.State().Loss > 0.03 {
						reported++
					}
					if p.video.Current == allocator.Paused && len(steps) > 1 {
						paused++
					}
					return false
				})
				if reported < 1800 || paused > 100 {
					t.Errorf("%d ms more, seed %d, steps %v: of 2000 ticks, loss is reported in %d and video paused in %d", added, seed, steps, reported, paused)
				}
			}
		}
	}
}

func TestRandomLossOnANarrowPath(t *testing.T) {
	p := wide(t, simulcast...)
	p.capacity, p.loss = 800_000, 0.1
	p.at(1, 2*time.Second)
	if shares, _ := p.shares(time.Minute); shares[1] < 0.9 {
		t.Error("the middle step does not hold")
	}
}

// A policer drops what exceeds its rate and never queues, and its bucket lets probes pass.
func TestPolicer(t *testing.T) {
	for rate, step := range map[int]int{300_000: 0, 1_100_000: 1} {
		p := wide(t, simulcast...)
		p.policer = rate
		p.at(step, 2*time.Second)
		if shares, changes := p.shares(time.Minute); shares[step] < 0.85 || changes > 12 {
			t.Errorf("%d bit/s: step %d does not hold", rate, step)
		}
	}
}

func TestFairShareBesideTCP(t *testing.T) {
	for _, c := range []struct {
		capacity int
		queue    int64
	}{{3_000_000, 150}, {1_500_000, 150}, {2_000_000, 500}} {
		p := newPath(t, 20_000_000, 60_000, 90_000, 150_000, 300_000, 500_000, 900_000, 1_500_000, 2_500_000)
		p.delay = 80 * millisecond // feedback is instant here, so this is the RTT, as for the download
		p.run(10*time.Second, nil)
		p.capacity, p.queue, p.tcp = c.capacity, c.queue*millisecond, &reno{window: 10, threshold: 40}
		p.run(10*time.Second, nil)
		p.delivered, p.tcp.delivered = 0, 0
		p.shares(2 * time.Minute)
		share := float64(p.delivered) / float64(p.delivered+p.tcp.delivered)
		t.Logf("%+v: share %.2f", c, share)
		if share < 0.3 || share > 0.7 {
			t.Errorf("%+v: the call has %.2f of the link", c, share)
		}
		p.tcp = nil
		if p.run(15*time.Second, nil); p.e.State().Competing || p.free-p.now > 100*millisecond {
			t.Errorf("%+v: 15 s after the download, the queue is %d ms and %+v", c, (p.free-p.now)/millisecond, p.e.State())
		}
	}
}

// TCP overflows the queue too rarely for the loss rate to keep RED on.
func TestQueueIsReportedBeforeItOverflows(t *testing.T) {
	for seed := range uint64(10) {
		p := newPath(t, 20_000_000, simulcast...)
		p.random, p.delay = rand.New(rand.NewPCG(seed, 1)), 80*millisecond
		p.run(10*time.Second, nil)
		p.capacity, p.queue, p.tcp = 3_000_000, 150*millisecond, &reno{window: 10, threshold: 20}
		seen, unexpected := 0, 0
		p.run(time.Minute, func() bool {
			if !p.e.State().Queued {
				unexpected += p.overflows - seen
			}
			seen = p.overflows
			return false
		})
		if seen == 0 || unexpected > seen/20 { // a queue can fill between two reports
			t.Errorf("seed %d: %d of %d losses came without a reported queue", seed, unexpected, seen)
		}
		p.tcp = nil
		if p.run(5*time.Second, nil); p.e.State().Queued {
			t.Errorf("seed %d: a queue is reported 5 s after the download", seed)
		}
	}
}

func TestTailDropsStartPacing(t *testing.T) {
	p := wide(t, 2_500_000)
	p.capacity, p.queue = 6_000_000, 10*millisecond
	p.run(2*time.Second, func() bool { return p.e.State().Pace > 0 })
	if s := p.e.State(); s.Pace != firstPace {
		t.Fatalf("%+v", s)
	}
	p.queue = 300 * millisecond
	if p.run(65*time.Second, nil); p.e.State().Pace != 0 {
		t.Errorf("pacing never ends: %+v", p.e.State())
	}
}

// Probes find a wide path within a second or two.
func TestClimb(t *testing.T) {
	for _, high := range []int{1_500_000, 2_500_000, 6_000_000} {
		p := newPath(t, 50_000_000, audioRate)
		p.run(2*time.Second, func() bool {
			p.wanted = high
			return p.e.Estimate() >= high
		})
		if p.e.Estimate() < high {
			t.Errorf("estimate %d, want %d", p.e.Estimate(), high)
		}
	}
}

// Probes that fail do not fill the queue.
func TestFailedProbesAreCareful(t *testing.T) {
	p := newPath(t, 700_000, simulcast...)
	p.run(5*time.Second, nil)
	probed, longest := p.probed, int64(0)
	p.run(60*time.Second, func() bool {
		longest = max(longest, p.free-p.now)
		return false
	})
	if longest > 100*millisecond || p.probed == probed {
		t.Errorf("a queue of %d ms, after %d bytes of padding", longest/millisecond, p.probed-probed)
	}
}

func TestNoProbeWithoutWish(t *testing.T) {
	if p := wide(t, simulcast...); p.probed != 0 {
		t.Fatalf("%d bytes of padding though nobody wants more", p.probed)
	}
}

func TestFeedbackFromNowhere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := New(300_000)
		raw := rapid.SliceOfN(rapid.Byte(), 16, 200).Draw(t, "bytes")
		fb := &rtcp.TransportLayerCC{
			BaseSequenceNumber: uint16(raw[0])<<8 | uint16(raw[1]),
			PacketStatusCount:  uint16(raw[2])<<8 | uint16(raw[3]),
			ReferenceTime:      uint32(raw[4])<<16 | uint32(raw[5]),
		}
		now := int64(1e9)
		for i := range 300 {
			e.Sent(uint16(i), 1000, now)
		}
		for i := 6; i+1 < len(raw); i += 2 {
			fb.PacketChunks = append(fb.PacketChunks, &rtcp.RunLengthChunk{PacketStatusSymbol: uint16(raw[i] & 3), RunLength: uint16(raw[i+1])})
			fb.RecvDeltas = append(fb.RecvDeltas, &rtcp.RecvDelta{Delta: int64(int8(raw[i+1])) * 250})
		}
		for range 5 {
			now += 100 * millisecond
			e.Feedback(fb, now)
		}
		if n := e.Estimate(); n < Least || n > Most {
			t.Fatalf("estimate %d", n)
		}
	})
}

// A first report may tell of arrivals before its own reference time.
func TestArrivalsBeforeTheFirst(t *testing.T) {
	e := New(300_000)
	e.Sent(0, 1000, 1)
	e.Feedback(&rtcp.TransportLayerCC{
		PacketStatusCount: 1,
		PacketChunks:      []rtcp.PacketStatusChunk{&rtcp.RunLengthChunk{PacketStatusSymbol: rtcp.TypeTCCPacketReceivedLargeDelta, RunLength: 1}},
		RecvDeltas:        []*rtcp.RecvDelta{{Type: rtcp.TypeTCCPacketReceivedLargeDelta, Delta: -250}},
	}, 2)
	var before, after throughput // the same at any time
	for i := range int64(2 * cellCount) {
		before.add((i-cellCount)*cellWidth-1, int(i))
		after.add((i+cellCount)*cellWidth-1, int(i))
	}
	if before.rate() != after.rate() || before.rate() == 0 {
		t.Errorf("%d bit/s before the first time, %d after it", before.rate(), after.rate())
	}
}

func TestSentAllocatesNothing(t *testing.T) {
	e := New(300_000)
	seq := uint16(0)
	if n := testing.AllocsPerRun(1000, func() { e.Sent(seq, 1200, int64(seq)); seq++ }); n != 0 {
		t.Fatalf("%v allocations per packet", n)
	}
}

func TestReferenceTimeWraps(t *testing.T) {
	var a arrivalTimes
	first := a.base(0xffffff)
	if got := a.base(1) - first; got != 2*referenceUnit {
		t.Fatalf("%d", got)
	}
	if got := a.base(0xffffff) - first; got != 0 {
		t.Fatalf("%d after going back", got)
	}
}

// Feedback reports a late packet as lost at first. That must start neither pacing nor a cut.
func TestReorderingIsNoLoss(t *testing.T) {
	paced, limited := 0, 0
	for seed := range uint64(300) {
		p := wide(t, []int{1_500_000, 400_000}[seed%2])
		p.random, p.silent = rand.New(rand.NewPCG(seed, 1)), seed%3 > 0
		p.jitter, p.reorder, p.loss = 200*millisecond, true, 0.05
		p.run(5*time.Second, func() bool { return p.e.limited || p.e.bursts.pace > 0 })
		if p.e.limited {
			limited++
		} else if p.e.bursts.pace > 0 {
			paced++
		}
	}
	if paced+limited > 0 {
		t.Errorf("of 300 paths, %d are paced and %d limited", paced, limited)
	}
}
