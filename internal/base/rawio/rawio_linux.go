//go:build !race

package rawio

import (
	"syscall"
	"unsafe"
)

// Read reads what is there.
func Read(fd uintptr, b []byte) (int, error) { return transfer(syscall.SYS_READ, fd, b) }

// Write writes what the socket's buffer takes.
func Write(fd uintptr, b []byte) (int, error) { return transfer(syscall.SYS_WRITE, fd, b) }

func transfer(call, fd uintptr, b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	for {
		n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
		switch errno {
		case 0:
			return int(n), nil
		case syscall.EINTR:
		default:
			return 0, errno
		}
	}
}

// call6 makes a system call whose arguments may be pointers.
//
//go:uintptrescapes
func call6(call, a, b, c, d uintptr) (uintptr, syscall.Errno) {
	n, _, errno := syscall.RawSyscall6(call, a, b, c, d, 0, 0)
	return n, errno
}
