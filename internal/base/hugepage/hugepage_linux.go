package hugepage

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/machine"
)

const (
	pageSize = 4 << 10
	hugeSize = 2 << 20
	pages    = hugeSize / pageSize

	// leastResident bounds the memory that a huge page adds to a third of what it replaces.
	leastResident = pages * 3 / 4

	period   = time.Second
	busyTime = period / 50 // CPU time per period
	// passTime bounds one pass. The kernel takes about a millisecond for a huge page, or compacts memory first.
	passTime = 20 * time.Millisecond
	// After a pass that has failed, memory is fragmented or the kernel is older than 6.1.
	failurePause = time.Minute
)

// Run works until ctx ends, whenever the process forwards media. It returns at once where it has nothing to do.
func Run(ctx context.Context, forwards func() bool) error {
	setting, _ := fs.ReadFile(machine.From(ctx).Root(), "sys/kernel/mm/transparent_hugepage/enabled") // missing: there are none
	if !strings.Contains(string(setting), "[madvise]") || os.Getpagesize() != pageSize {
		return nil
	}
	var w watcher
	whileForwarding(ctx, forwards, w.step)
	return nil
}

// whileForwarding calls step, which returns the time until its next call.
func whileForwarding(ctx context.Context, forwards func() bool, step func() time.Duration) {
	for timer := time.NewTimer(period); ; {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		wait := period
		if forwards() {
			wait = step()
		}
		timer.Reset(wait)
	}
}

// step makes a pass if one is due.
func (w *watcher) step() (wait time.Duration) {
	var u unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_SELF, &u)                                  // it fails only for wrong arguments
	if w.due(time.Duration(u.Utime.Nano()+u.Stime.Nano()), int64(u.Minflt)) { //nolint:unconvert // 32 bits on some systems
		var err error
		if w.next, err = pass(w.next); err != nil {
			return failurePause
		}
	}
	return period
}

// watcher decides when a pass is worth its time.
type watcher struct {
	cpu    time.Duration
	faults int64   // at the last pass
	next   uintptr // where an unfinished pass continues; 0: there is none
}

// due takes the process's totals. A pass is due while it is busy and has touched new memory.
func (w *watcher) due(cpu time.Duration, faults int64) bool {
	busy := cpu-w.cpu >= busyTime
	w.cpu = cpu
	if !busy || w.next == 0 && faults-w.faults < pages/2 {
		return false
	}
	w.faults = faults
	return true
}

// pass collapses the dense ranges from an address on. It returns where to continue, or 0 at the end.
func pass(from uintptr) (next uintptr, failure error) {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return 0, err
	}
	began := time.Now()
	for _, m := range anonymous(string(maps)) {
		for at := (max(m.from, from) + hugeSize - 1) &^ (hugeSize - 1); at+hugeSize <= m.to; at += hugeSize {
			if time.Since(began) > passTime {
				return at, failure
			}
			if !dense(at) {
				continue
			}
			// The contents stay as they are, so it does no harm if the mapping has changed meanwhile.
			if _, _, errno := unix.Syscall(unix.SYS_MADVISE, at, hugeSize, unix.MADV_COLLAPSE); errno != 0 && errno != unix.EAGAIN {
				failure = errno
			}
		}
	}
	return 0, failure
}

type mapping struct{ from, to uintptr }

// anonymous finds the private, writable mappings without a file in proc_pid_maps(5).
func anonymous(maps string) (list []mapping) {
	for line := range strings.Lines(maps) {
		f := strings.Fields(line)
		if len(f) < 5 || f[1] != "rw-p" || len(f) > 5 && !strings.HasPrefix(f[5], "[anon:") {
			continue
		}
		var m mapping
		if _, err := fmt.Sscanf(f[0], "%x-%x", &m.from, &m.to); err == nil {
			list = append(list, m)
		}
	}
	return list
}

func dense(at uintptr) bool {
	var states [pages]byte
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, at, hugeSize, uintptr(unsafe.Pointer(&states))); errno != 0 {
		return false
	}
	resident := 0
	for _, s := range states {
		resident += int(s & 1)
	}
	return resident >= leastResident
}
