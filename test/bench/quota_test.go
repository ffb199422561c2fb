//go:build bench && linux

package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// quotaPeriod is short, because a process that has used its quota stops until the next period.
// The default of 100 ms would exceed the limit for the delay by itself.
const quotaPeriod = 10 * time.Millisecond

// cpuQuota is a cgroup that limits the CPU time of one process.
type cpuQuota struct {
	t       *testing.T
	dir     string
	unified bool // cgroup v2
}

// newCPUQuota moves a process into a new cgroup without a limit, until the test ends. That takes root.
func newCPUQuota(t *testing.T, pid int) cpuQuota {
	t.Helper()
	root, q := "/sys/fs/cgroup/cpu", cpuQuota{t: t}
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err == nil {
		root, q.unified = "/sys/fs/cgroup", true
	}
	q.dir = filepath.Join(root, fmt.Sprint("fjord-bench-", pid))
	if err := os.Mkdir(q.dir, 0o700); err != nil {
		t.Fatal("a CPU quota needs root and the cgroup controller cpu:", err)
	}
	t.Cleanup(func() {
		_ = os.WriteFile(filepath.Join(root, "cgroup.procs"), fmt.Append(nil, pid), 0) // the process may have ended
		if err := os.Remove(q.dir); err != nil {
			t.Error(err)
		}
	})
	// A nice value has no effect between cgroups. With the largest weight, only the quota limits the process.
	if q.unified {
		q.write("cpu.weight", 10_000)
	} else {
		q.write("cpu.shares", 1<<18)
		q.write("cpu.cfs_period_us", quotaPeriod.Microseconds())
	}
	q.write("cgroup.procs", pid)
	return q
}

// set limits the process to a share of one core.
func (q cpuQuota) set(cores float64) {
	q.t.Helper()
	quota := int64(cores * float64(quotaPeriod.Microseconds()))
	if q.unified {
		q.write("cpu.max", fmt.Sprint(quota, quotaPeriod.Microseconds()))
	} else {
		q.write("cpu.cfs_quota_us", quota)
	}
}

func (q cpuQuota) write(file string, value any) {
	q.t.Helper()
	if err := os.WriteFile(filepath.Join(q.dir, file), fmt.Append(nil, value), 0); err != nil {
		q.t.Fatalf("write %v: %v", value, err)
	}
}
