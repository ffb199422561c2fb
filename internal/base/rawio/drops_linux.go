package rawio

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Drops is the number of datagrams that the kernel has dropped instead of queueing them for a socket
// (socket(7) SO_MEMINFO). The count wraps around. It is 0 where the kernel does not report it.
func Drops(fd uintptr) uint32 {
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, _ = syscall.RawSyscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_MEMINFO, uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return info[unix.SK_MEMINFO_DROPS]
}
