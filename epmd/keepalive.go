package epmd

import (
	"net"
	"time"
)

// keepAlive makes the kernel end a registration after 45 s without a response, for example behind a firewall that has
// forgotten it. The protocol has no message for that, because any byte ends a registration. Both ends need it: the
// node to register again, and EPMD to free the name. The kernel of a paused process still responds.
func keepAlive(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		// On a system that lacks these options, the registration works without them.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 6})
	}
}
