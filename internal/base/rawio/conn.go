package rawio

import "net"

// Socket returns the connection below all wrappers. A wrapper has the method NetConn, as tls.Conn does.
func Socket(conn net.Conn) net.Conn {
	for {
		outer, ok := conn.(interface{ NetConn() net.Conn })
		if !ok {
			return conn
		}
		conn = outer.NetConn()
	}
}
