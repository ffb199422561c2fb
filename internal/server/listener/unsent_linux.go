//go:build linux

package listener

import (
	"net"

	"golang.org/x/sys/unix"
)

// maxUnsent is how many bytes the system keeps for a client beyond those on their way.
const maxUnsent = 128 << 10

// limitUnsent keeps the system from holding megabytes for a client that does not read
// (tcp(7) TCP_NOTSENT_LOWAT): containers count them as this process's memory.
func limitUnsent(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // without it there is only more memory in use
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
		})
	}
}
