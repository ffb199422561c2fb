package dist

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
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

// requestBBR has no effect if the kernel lacks BBR, or does not allow it to this process.
func requestBBR(conn net.Conn) {
	withSocket(conn, func(fd int) { _ = unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "bbr") })
}

func pathOf(conn net.Conn) (p Path) {
	withSocket(conn, func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		p = Path{
			// The minimum is the largest uint32 before the first sample.
			MinRTT: time.Duration(min(info.Min_rtt, info.Rtt)) * time.Microsecond, RTT: time.Duration(info.Rtt) * time.Microsecond,
			Segments: uint64(info.Data_segs_out), Retransmitted: uint64(info.Total_retrans - min(info.Dsack_dups, info.Total_retrans)),
			RTTVariation: time.Duration(info.Rttvar) * time.Microsecond,
		}
	})
	return p
}

func setTCPOption(conn net.Conn, option, value int) {
	// Without the option the link works, only a little less promptly.
	withSocket(conn, func(fd int) { _ = syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, option, value) })
}

func withSocket(conn net.Conn, use func(fd int)) {
	tcp, ok := withoutTLS(conn).(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return // closed already; the reader will tell
	}
	_ = raw.Control(func(fd uintptr) { use(int(fd)) })
}
