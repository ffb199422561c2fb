package dist

import (
	"net"

	"github.com/fjord-media/fjord/internal/machine"
)

// simulated returns the connection under conn if it has no kernel socket to ask.
func simulated(conn net.Conn) (machine.SimulatedTCP, bool) {
	if inner, ok := conn.(interface{ NetConn() net.Conn }); ok {
		conn = inner.NetConn()
	}
	tcp, ok := conn.(machine.SimulatedTCP)
	return tcp, ok
}
