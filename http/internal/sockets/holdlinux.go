//go:build linux

package sockets

import (
	"net"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

// heldBytes is the most that Linux lets everybody ask for (net.core.wmem_max, unless it
// was changed); it gives twice as much (socket(7) SO_SNDBUF).
const heldBytes = 208 << 10

// holdMore has the system hold more bytes for a client than it did, which lets a write
// that waits go on.
func holdMore(conn net.Conn) {
	tcp, ok := rawio.Socket(conn).(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // if it fails, the write does
		if size, err := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUF); err == nil && size < 2*heldBytes {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUF, heldBytes)
		}
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, 0) // no limit of its own
	})
}
