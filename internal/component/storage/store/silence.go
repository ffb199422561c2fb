package store

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/tcpoption"
)

// usedConnection is the connection of the latest request of a context.
type usedConnection struct{ conn atomic.Pointer[net.Conn] }

// trace also limits unacknowledged data. That limit does not grow with the stall timeout, because a slow
// link still carries acknowledgements.
func (u *usedConnection) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		conn := info.Conn
		if secure, ok := conn.(*tls.Conn); ok {
			conn = secure.NetConn()
		}
		tcpoption.LimitUnacknowledged(conn, stallTimeout)
		u.conn.Store(&conn)
	}})
}

// abandon makes the retry of a stalled request use a new connection. HTTP/2 would keep the connection, and
// a firewall that has forgotten it has probably forgotten the idle ones too.
func (u *usedConnection) abandon() {
	if conn := u.conn.Load(); conn != nil {
		_ = (*conn).Close() // HTTP/1.1 has closed it already
	}
	http.DefaultClient.CloseIdleConnections()
}
