//go:build !linux

package sockets

import (
	"net"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

// holdMore has the system hold more bytes for a client than it did.
func holdMore(conn net.Conn) {
	if tcp, ok := rawio.Socket(conn).(*net.TCPConn); ok {
		_ = tcp.SetWriteBuffer(1 << 20) // if it fails, the write does
	}
}
