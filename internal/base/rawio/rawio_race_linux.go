//go:build race

package rawio

import "syscall"

// With the race detector the calls are ordinary ones: it takes what goes through a
// socket for an order of events, but only when told.

// call6 makes a system call whose arguments may be pointers.
//
//go:uintptrescapes
func call6(call, a, b, c, d uintptr) (uintptr, syscall.Errno) {
	n, _, errno := syscall.Syscall6(call, a, b, c, d, 0, 0)
	return n, errno
}
