package rawio

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SetTimer makes a timerfd expire once, after at least one nanosecond. It cannot fail for such a descriptor.
func SetTimer(fd uintptr, nanoseconds int64) {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(max(nanoseconds, 1))}
	_, _, _ = syscall.RawSyscall6(unix.SYS_TIMERFD_SETTIME, fd, 0, uintptr(unsafe.Pointer(&spec)), 0, 0, 0)
}

// Timestamp reads the time of SO_TIMESTAMPNS, in Unix nanoseconds. The kernel puts it first among
// a UDP datagram's control messages.
func Timestamp(control []byte) (nanoseconds int64, ok bool) {
	var message struct {
		unix.Cmsghdr
		time unix.Timespec
	}
	size := int(unsafe.Sizeof(message))
	if copy(unsafe.Slice((*byte)(unsafe.Pointer(&message)), size), control) < size {
		return 0, false
	}
	return message.time.Nano(), message.Level == unix.SOL_SOCKET && message.Type == unix.SCM_TIMESTAMPNS
}
