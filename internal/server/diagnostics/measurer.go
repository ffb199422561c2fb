package diagnostics

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/wire/history"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/tally"
)

// measurer measures the node every ten seconds: for the graphs of the last half hour,
// and for the quality of peers' connections.
type measurer struct {
	s       *Reporter
	history *history.History

	// of the goroutine that measures
	machine  machine.Machine
	at       time.Time
	total    sfu.Totals
	latency  tally.Distribution
	cpu      time.Duration
	before   map[peerKey]peerCount
	draining bool

	mu     sync.Mutex
	peers  []overview.Peer // worst first
	delay  float64         // s, 99th percentile of forwarding
	delays int             // measurements in a row with a delay that people notice
}

func newMeasurer(s *Reporter) *measurer {
	m := &measurer{s: s, machine: machine.System{}, history: history.New("peers", "rooms", "bitsIn", "bitsOut", "lossIn", "lossOut", "delayP99", "cpu"), before: map[peerKey]peerCount{}}
	m.history.Mark("started")
	return m
}

// run measures until ctx ends.
func (m *measurer) run(ctx context.Context) error {
	m.machine = machine.From(ctx)
	m.measure(time.Now())
	return m.history.Run(ctx, m.measure)
}

// measure returns the values of this moment. What is counted needs two of them.
func (m *measurer) measure(now time.Time) map[string]float64 {
	m.mark()
	m.s.paths.measure(&m.s.in) // advances the windows for loss
	usage, peers := m.s.in.Cluster().Hosted().Usage(), m.s.in.Cluster().PeerCount()
	values := map[string]float64{"rooms": float64(usage.Rooms), "peers": float64(peers)}
	elapsed := now.Sub(m.at).Seconds()
	first := m.at.IsZero()
	m.at = now
	cpu := m.machine.ProcessorTime()
	if !first && elapsed > 0 {
		values["cpu"] = (cpu - m.cpu).Seconds() / elapsed
	}
	m.cpu = cpu
	if m.s.in.Monitor == nil {
		return values
	}
	stats := m.s.in.Monitor.Read()
	m.s.watchTransports(now, stats.Rooms)
	latency := minus(stats.Path.Latency, m.latency)
	if !first && elapsed > 0 {
		in, out := flowed(stats.Total.Received, m.total.Received), flowed(stats.Total.Sent, m.total.Sent)
		values["bitsIn"], values["bitsOut"] = float64(in.Bytes)*8/elapsed, float64(out.Bytes)*8/elapsed
		if share := lossOf(in); share != nil {
			values["lossIn"] = *share
		}
		if share := lossOf(out); share != nil {
			values["lossOut"] = *share
		}
		if latency.Count() > 0 {
			values["delayP99"] = percentile(latency, 0.99)
		}
	}
	m.total, m.latency = stats.Total, stats.Path.Latency
	found := m.measurePeers(stats.Rooms, elapsed, first)
	m.nameRooms(found)
	if m.s.in.Measured != nil {
		m.s.in.Measured(found, now)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peers, m.delay = found, values["delayP99"]
	if m.delays++; m.delay < slowForwarding {
		m.delays = 0
	}
	return values
}

// mark notes drains.
func (m *measurer) mark() {
	if draining := m.s.in.Rooms.Draining(); draining != m.draining {
		m.draining = draining
		m.history.Mark(map[bool]string{true: "draining", false: "undrained"}[draining])
	}
}

// worst lists the first peers, worst first.
func (m *measurer) worst(first int) overview.PeerList {
	m.mu.Lock()
	defer m.mu.Unlock()
	return overview.PeerList{Total: len(m.peers), Peers: slices.Clone(m.peers[:min(max(first, 0), len(m.peers))])}
}

// flowed is what came since an earlier count.
func flowed(now, before sfu.Flow) sfu.Flow {
	return sfu.Flow{Packets: now.Packets - before.Packets, Bytes: now.Bytes - before.Bytes, Lost: now.Lost - before.Lost}
}

// lossOf is the share of packets that were lost; nil when there were none. Packets that
// come late are first counted as lost, then taken back.
func lossOf(f sfu.Flow) *float64 {
	if f.Packets <= 0 {
		return nil
	}
	share := min(max(float64(f.Lost)/float64(f.Packets), 0), 1)
	return &share
}

func minus(now, before tally.Distribution) tally.Distribution {
	for i, n := range before.Counts {
		now.Counts[i] -= n
	}
	now.Sum -= before.Sum
	return now
}

// percentile is the upper bound of the bucket in which a share of all times has come;
// for those beyond all buckets, the last bound.
func percentile(d tally.Distribution, share float64) float64 {
	bounds := tally.Bounds()
	left := share * float64(d.Count())
	for i, bound := range bounds {
		if left -= float64(d.Counts[i]); left <= 0 {
			return bound.Seconds()
		}
	}
	return bounds[len(bounds)-1].Seconds()
}
