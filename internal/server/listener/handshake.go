package listener

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

// handshakeListener accepts TLS connections whose handshake has ended. net/http would do the
// handshake itself, but then offers no way to see what a client sends first.
type handshakeListener struct {
	net.Listener
	closed   context.Context
	close    context.CancelFunc
	accepted chan acceptance
}

type acceptance struct {
	conn net.Conn
	err  error
}

// handshaking runs the handshakes of l's connections, which count as open from the start.
func (f *Listeners) handshaking(l net.Listener, config *tls.Config, open *openConns) net.Listener {
	h := &handshakeListener{Listener: l, accepted: make(chan acceptance)}
	h.closed, h.close = context.WithCancel(context.Background())
	f.group.GoCritical("accept", func(context.Context) error {
		for h.closed.Err() == nil {
			conn, err := l.Accept()
			if err != nil {
				h.deliver(acceptance{err: err}) // net/http backs off, or gives up and closes h
				continue
			}
			open.note(conn, http.StateNew)
			failed := func(error) {
				_ = conn.Close()
				open.note(conn, http.StateClosed)
			}
			started := f.group.GoOwned("handshake", failed, func(context.Context) error {
				if f.passPlainTURN(h.closed, conn) {
					open.note(conn, http.StateHijacked)
					return nil
				}
				if !h.deliver(acceptance{conn: f.handshake(h.closed, tls.Server(conn, config))}) {
					_ = conn.Close()
				}
				return nil
			})
			if !started {
				_ = conn.Close()
			}
		}
		return nil
	})
	return h
}

// handshake returns the connection for net/http. That includes one whose handshake has failed:
// net/http gets the same error, logs it, and tells a client of plain HTTP to use HTTPS.
func (f *Listeners) handshake(ctx context.Context, conn *tls.Conn) net.Conn {
	_ = conn.SetDeadline(time.Now().Add(f.limits.header)) // on a closed connection the handshake fails too
	if conn.HandshakeContext(ctx) != nil {
		return conn
	}
	_ = conn.SetDeadline(time.Time{})
	return sniffing(conn, f.turn)
}

// deliver returns false if the listener is closed.
func (h *handshakeListener) deliver(a acceptance) bool {
	select {
	case h.accepted <- a:
		return true
	case <-h.closed.Done():
		return false
	}
}

// Accept implements net.Listener.
func (h *handshakeListener) Accept() (net.Conn, error) {
	select {
	case a := <-h.accepted:
		return a.conn, a.err
	case <-h.closed.Done():
		return nil, net.ErrClosed
	}
}

// Close also ends the handshakes in progress.
func (h *handshakeListener) Close() error {
	h.close()
	return h.Listener.Close()
}
