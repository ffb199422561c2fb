package loadtest

import (
	"math"
	"sync/atomic"
	"time"
)

// binGrowth is by how much each bin of a histogram is wider than the one before: what it
// says is right to 2.5 %.
const binGrowth = 1.05

// histogram counts times from a microsecond to a minute. Any goroutine may add.
type histogram struct{ bins [370]atomic.Int64 }

func (h *histogram) add(d time.Duration) {
	i := int(math.Log(max(1, float64(d)/float64(time.Microsecond))) / math.Log(binGrowth))
	h.bins[min(i, len(h.bins)-1)].Add(1)
}

// counts is a copy.
func (h *histogram) counts() (c [370]int64) {
	for i := range h.bins {
		c[i] = h.bins[i].Load()
	}
	return c
}

// Delays are the times that half, 95 and 99 of 100 packets took at most, in
// milliseconds.
type Delays struct {
	P50 float64 `json:"p50"`
	P95 float64 `json:"p95"`
	P99 float64 `json:"p99"`
}

// between is what was added between two copies.
func between(before, after [370]int64) (d Delays) {
	total := int64(0)
	for i := range after {
		after[i] -= before[i]
		total += after[i]
	}
	for _, q := range []struct {
		share float64
		to    *float64
	}{{0.5, &d.P50}, {0.95, &d.P95}, {0.99, &d.P99}} {
		left := int64(math.Ceil(q.share * float64(total)))
		for i, n := range after {
			if left -= n; left <= 0 && total > 0 {
				*q.to = math.Pow(binGrowth, float64(i)+0.5) / 1000
				break
			}
		}
	}
	return d
}
