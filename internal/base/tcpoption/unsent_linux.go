package tcpoption

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// Unsent returns how many written bytes the kernel has not sent yet, or 0 if that is unknown.
// It does not count those in flight, so a long round trip does not raise it.
func Unsent(conn net.Conn) (bytes int) {
	socket, ok := conn.(syscall.Conn)
	if !ok { // a simulated connection
		return 0
	}
	raw, err := socket.SyscallConn()
	if err != nil { // it is closed
		return 0
	}
	_ = raw.Control(func(fd uintptr) {
		count, _ := unix.IoctlGetUint32(int(fd), unix.SIOCOUTQNSD)
		bytes = int(count)
	})
	return bytes
}
