package dist

import (
	"net"
	"syscall"
	"time"
)

// Of the bytes a socket takes, those not yet sent cannot be overtaken by a
// control message. TCP_NOTSENT_LOWAT bounds them without narrowing the window.
const (
	tcpNotSentLowat = 25 // linux/tcp.h; package syscall does not have it
	maxUnsent       = 256 << 10
)

// limitUnsent bounds what conn's socket takes ahead of what it has sent.
func limitUnsent(conn net.Conn) { setTCPOption(conn, tcpNotSentLowat, maxUnsent) }

// limitRTO lets a link go on soon after an outage, during which TCP doubles its pauses.
func limitRTO(conn net.Conn, limit time.Duration) {
	const tcpUserTimeout, tcpRTOMaxMS = 18, 44
	if limit > 0 {
		// Else the kernel would give up after its 15 attempts, before the ticks decide.
		setTCPOption(conn, tcpUserTimeout, int((15 * time.Minute).Milliseconds()))
		setTCPOption(conn, tcpRTOMaxMS, int(limit.Milliseconds()))
	}
}

func setTCPOption(conn net.Conn, option, value int) {
	if inner, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = inner.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return // closed already; the reader will tell
	}
	_ = raw.Control(func(fd uintptr) {
		// Without it the link works, only a little less promptly.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, option, value)
	})
}
