// Package cpuload measures how much CPU the process may use, and how much of that it uses.
package cpuload

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
)

const period = 5 * time.Second

// Meter has the result of the last period. Both figures are 0 until Start.
type Meter struct {
	milliCPUs, percent atomic.Int64
}

// MilliCPUs is the lower of GOMAXPROCS and the cgroup's quota, in thousandths.
func (m *Meter) MilliCPUs() int { return int(m.milliCPUs.Load()) }

// Percent is the used part of MilliCPUs, rounded down to tens. It is 100 for a throttled cgroup.
func (m *Meter) Percent() int { return int(m.percent.Load()) }

// Start measures until the group ends.
func (m *Meter) Start(group *run.Group) {
	host := machine.From(group.Context())
	root := host.Root()
	dirs := cgroupDirs(root)
	read := func() sample {
		s := sample{at: time.Now(), used: host.ProcessorTime(), procs: runtime.GOMAXPROCS(0), quota: tightestQuota(root, dirs)}
		m.milliCPUs.Store(int64(s.cpus() * 1000))
		return s
	}
	last := read()
	group.GoObserving("CPU load", func(ctx context.Context) error {
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-ticker.C:
			}
			if time.Since(last.at) < period/2 { // the previous tick was late
				continue
			}
			next := read()
			m.percent.Store(int64(next.percentSince(last)))
			last = next
		}
	})
}

type sample struct {
	at    time.Time
	used  time.Duration
	procs int
	quota quota
}

func (s sample) cpus() float64 {
	if s.quota.cpus > 0 {
		return min(s.quota.cpus, float64(s.procs))
	}
	return float64(s.procs)
}

// percentSince counts throttling separately, because other processes, such as ffmpeg, share the quota.
func (s sample) percentSince(before sample) int {
	elapsed := s.at.Sub(before.at)
	if s.quota.cpus == before.quota.cpus && s.quota.throttled-before.quota.throttled > elapsed/3 {
		return 100
	}
	share := (s.used - before.used).Seconds() / elapsed.Seconds() / s.cpus()
	return min(int(share*10), 10) * 10
}
