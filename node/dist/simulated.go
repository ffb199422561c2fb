package dist

import (
	"net"

	"github.com/fjord-media/fjord/internal/base/machine"
)

// simulated returns the connection under conn if it has no kernel socket to ask.
func simulated(conn net.Conn) (machine.SimulatedTCP, bool) {
	tcp, ok := withoutTLS(conn).(machine.SimulatedTCP)
	return tcp, ok
}

func withoutTLS(conn net.Conn) net.Conn {
	if inner, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return inner.NetConn()
	}
	return conn
}
