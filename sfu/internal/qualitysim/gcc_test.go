package qualitysim

import (
	"math"
	"slices"

	"github.com/pion/rtcp"
)

// gcc is a publisher's congestion controller (draft-ietf-rmcat-gcc-02), with the trend filter and
// the constants of libwebrtc. Its times are in ms.
type gcc struct {
	sent     []sentPacket // by transport-wide sequence number
	reported int          // how many of sent
	inFlight int          // bytes
	recent   []sentPacket // that arrived, for the throughput

	trend      trend
	delayBased float64
	changedAt  float64
	increasing bool
	capacity   average // of the throughput at overuses, in kbit/s

	loss      lossAverage
	lossBased float64
	remb      float64
}

type sentPacket struct {
	at, arrived float64
	size        int
	received    bool
}

type average struct{ mean, variance float64 }

// newGCC starts with the estimate that probes find on a wide link.
func newGCC() *gcc {
	return &gcc{delayBased: 4e6, lossBased: math.Inf(1), remb: math.Inf(1), trend: trend{threshold: 12.5}}
}

func (g *gcc) target() float64 { return max(min(g.delayBased, g.lossBased, g.remb), 30_000) }

// congested reports whether the congestion window is full.
func (g *gcc) congested(rtt float64) bool { return float64(g.inFlight) > g.target()/8000*(rtt+350) }

// number registers a packet, and returns its transport-wide sequence number.
func (g *gcc) number(size int, now millis) uint16 {
	g.sent, g.inFlight = append(g.sent, sentPacket{at: float64(now), size: size}), g.inFlight+size
	return uint16(len(g.sent) - 1)
}

func (g *gcc) feedback(fb *rtcp.TransportLayerCC, now, rtt float64) {
	at, deltas := 64*float64(fb.ReferenceTime), fb.RecvDeltas
	for i, symbol := range symbols(fb) {
		n := int(fb.BaseSequenceNumber) + i
		p, received := &g.sent[n], symbol != rtcp.TypeTCCPacketNotReceived
		for ; g.reported <= n; g.reported++ {
			g.inFlight -= g.sent[g.reported].size
		}
		if received {
			at, deltas = at+float64(deltas[0].Delta)/1000, deltas[1:]
		}
		if p.received {
			continue
		}
		if p.received, p.arrived = received, at; received {
			g.recent = append(g.recent, *p)
			g.trend.add(*p)
		}
		g.loss.add(*p)
	}
	throughput := g.throughput()
	if throughput == 0 {
		return
	}
	g.followDelay(throughput, now, rtt)
	if loss, ok := g.loss.take(); ok { // loss up to 5 % counts as random, and no loss lowers the estimate below the throughput
		g.lossBased = max(100_000/max(loss-0.05, 0), throughput)
	}
}

func symbols(fb *rtcp.TransportLayerCC) (list []uint16) {
	for _, chunk := range fb.PacketChunks {
		switch c := chunk.(type) {
		case *rtcp.RunLengthChunk:
			list = append(list, slices.Repeat([]uint16{c.PacketStatusSymbol}, int(c.RunLength))...)
		case *rtcp.StatusVectorChunk:
			list = append(list, c.SymbolList...)
		}
	}
	return list[:fb.PacketStatusCount]
}

// throughput is over the last 750 ms, and at least 20 packets.
func (g *gcc) throughput() float64 {
	if len(g.recent) < 20 {
		return 0
	}
	last := g.recent[len(g.recent)-1]
	for len(g.recent) > 20 && last.arrived-g.recent[0].arrived > 750 {
		g.recent = g.recent[1:]
	}
	bytes := 0
	for _, p := range g.recent[1:] {
		bytes += p.size
	}
	return 8000 * float64(bytes) / max(last.arrived-g.recent[0].arrived, last.at-g.recent[0].at, 1)
}

func (g *gcc) followDelay(throughput, now, rtt float64) {
	switch g.trend.state {
	case overuse:
		if now-g.changedAt >= min(rtt, 200) || throughput < g.delayBased/2 {
			g.decrease(throughput)
			g.changedAt, g.increasing = now, false
		}
	case underuse:
		g.increasing = false
	default:
		if g.increasing {
			g.increase(throughput, min(now-g.changedAt, 1000)/1000, rtt)
		}
		g.changedAt, g.increasing = now, true
	}
}

func (a average) margin() float64 { return 3 * math.Sqrt(a.variance*a.mean) }

func (g *gcc) decrease(throughput float64) {
	c, kbps := &g.capacity, throughput/1000
	lower := 0.85*throughput - 5000
	if lower > g.delayBased && c.mean > 0 {
		lower = 850 * c.mean
	}
	g.delayBased = min(g.delayBased, lower)
	if c.mean == 0 || kbps < c.mean-c.margin() {
		c.mean = kbps
	}
	c.mean += 0.05 * (kbps - c.mean)
	c.variance = min(max(0.95*c.variance+0.05*(c.mean-kbps)*(c.mean-kbps)/c.mean, 0.4), 2.5)
}

// increase is by one packet in two response times near the known capacity, and else by 8 % a second.
func (g *gcc) increase(throughput, seconds, rtt float64) {
	if c := &g.capacity; throughput/1000 > c.mean+c.margin() {
		c.mean = 0
	}
	step := max(g.delayBased*(math.Pow(1.08, seconds)-1), 1000)
	if g.capacity.mean > 0 {
		frame := g.delayBased / 30
		step = seconds * max(frame/math.Ceil(frame/9600)/(2*(rtt+100)/1000), 4000)
	}
	g.delayBased = max(g.delayBased, min(g.delayBased+step, 1.5*throughput+10_000))
}

// lossAverage weights the lost bytes of the last intervals of 250 ms.
type lossAverage struct{ lost, all, began, newest float64 }

func (l *lossAverage) add(p sentPacket) {
	if l.all, l.newest = l.all+float64(p.size), p.at; !p.received {
		l.lost += float64(p.size)
	}
}

func (l *lossAverage) take() (loss float64, ok bool) {
	if l.newest-l.began < 250 {
		return 0, false
	}
	l.lost, l.all, l.began = 0.87*l.lost, 0.87*l.all, l.newest
	return l.lost / l.all, true
}
