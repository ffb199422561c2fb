// Package gcpace sets the garbage collector's target by the rate of allocation, unless the operator has set GOGC.
//
// Forwarding media allocates almost nothing, so a small target costs no CPU time and saves memory for
// each peer. A burst of joins, leaves or data packets would spend a sixth of its time collecting. So the
// target is larger while a burst lasts, and the process returns the memory afterwards.
package gcpace

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/fjord-media/fjord/internal/run"
)

const (
	usual, highest = 50, 300 // values of GOGC
	// maxGarbage bounds what a target above the usual one lets the heap grow between two collections.
	maxGarbage = 64 << 20

	period = run.CoarseStep
	// usualBytes in a period are 1.5 MB a second, which takes under 1 % of a core to collect.
	usualBytes = 384 << 10
	// A burst begins when the excess over usualBytes has reached burstBytes, and ends when it is 0 again.
	// maxExcess lets that happen 3 s after the last allocation.
	burstBytes, maxExcess = 4 * usualBytes, 12 * usualBytes
)

func setByOperator() bool { return os.Getenv("GOGC") != "" }

// Starting sets the target until Run. Most of what a start allocates is restored rooms, which stay.
func Starting() {
	if !setByOperator() {
		debug.SetGCPercent(highest)
	}
}

// Run works until ctx ends.
func Run(ctx context.Context) error {
	if setByOperator() {
		return nil
	}
	p, target := pacer{allocated: readHeap().allocated}, usual
	debug.SetGCPercent(target)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(run.UntilAligned(period)):
		}
		h := readHeap()
		next := p.target(h)
		if next == target {
			continue
		}
		target = next
		debug.SetGCPercent(target) // it stops all goroutines briefly
		if !p.bursts && h.resident > 2*h.live {
			debug.FreeOSMemory()
		}
	}
}

// heap is in bytes.
type heap struct {
	allocated uint64 // since the start
	live      uint64 // at the last collection
	resident  uint64
}

func readHeap() heap {
	samples := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(samples)
	value := func(i int) uint64 { return samples[i].Value.Uint64() }
	return heap{allocated: value(0), live: value(1), resident: value(2) + value(3)}
}

type pacer struct {
	allocated uint64
	excess    uint64
	bursts    bool
}

// target is called once in each period.
func (p *pacer) target(h heap) int {
	p.excess = min(max(p.excess+h.allocated-p.allocated, usualBytes)-usualBytes, maxExcess)
	p.allocated, p.bursts = h.allocated, p.excess >= burstBytes || p.bursts && p.excess > 0
	if !p.bursts {
		return usual
	}
	return int(min(max(maxGarbage*100/max(h.live, 1), usual), highest))
}
