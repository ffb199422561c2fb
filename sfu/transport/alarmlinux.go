//go:build linux

package transport

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

// timerAlarm lets one goroutine sleep on a timerfd. For a timer of its own, the runtime wakes early to
// round to milliseconds, and wakes its monitor thread twice.
type timerAlarm struct {
	file *os.File
	raw  syscall.RawConn
	step func(fd uintptr) bool // a.setOnce, made once
	wait int64                 // 0: the timer is set
}

func newSystemAlarm() (alarm, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("create a timer: %w", err)
	}
	a := &timerAlarm{file: os.NewFile(uintptr(fd), "timer")}
	a.raw, _ = a.file.SyscallConn() // it fails only for a nil file
	a.step = a.setOnce
	return a, nil
}

// sleep takes nanoseconds, and may end early. It reports false after close.
func (a *timerAlarm) sleep(wait int64) bool {
	a.wait = max(wait, 1)
	return a.raw.Read(a.step) == nil
}

func (a *timerAlarm) setOnce(fd uintptr) (done bool) {
	if a.wait == 0 {
		return true
	}
	rawio.SetTimer(fd, a.wait)
	a.wait = 0
	return false
}

func (a *timerAlarm) close() { _ = a.file.Close() } // there is nothing to flush
