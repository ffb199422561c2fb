package listener

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// alpnTURN is the ALPN name of TURN (RFC 7443). Browsers do not send it, and some HTTP clients
// send no name either, so only the first bytes tell the two protocols apart.
const alpnTURN = "stun.turn"

// ShareWithTURN has the HTTPS port pass connections that begin with a STUN request to serve,
// which owns them from then on and must not block. Call it before Serve.
func (f *Listeners) ShareWithTURN(serve func(net.Conn)) { f.turn = serve }

// serveShared serves HTTPS with s.TLSConfig, and TURN over TLS beside it.
func (f *Listeners) serveShared(s *http.Server, l net.Listener, open *openConns) error {
	config := s.TLSConfig.Clone()
	config.NextProtos = slices.Concat([]string{"h2", "http/1.1", alpnTURN}, config.NextProtos)
	// With FJ_ACME_ADDRESSES, a missing name selects the certificate for the node's address.
	if get := config.GetCertificate; get != nil && !f.cfg.ACME.Addresses {
		host, err := url.Parse("//" + f.cfg.Host)
		config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if hello.ServerName == "" && err == nil { // not all TURN clients send SNI
				named := *hello
				named.ServerName = host.Hostname()
				return get(&named)
			}
			return get(hello)
		}
	}
	return s.Serve(f.handshaking(l, config, open))
}

// passPlainTURN passes on a connection of the HTTPS port that begins with a STUN request instead of TLS.
func (f *Listeners) passPlainTURN(ctx context.Context, conn net.Conn) (passed bool) {
	taking, ok := conn.(*takingConn)
	if !ok || f.turn == nil || f.cfg.WebRTC.TurnSharedTCPPort == 0 {
		return false
	}

	defer run.OnDone(ctx, run.EndNode, func() { _ = conn.Close() })()
	_ = conn.SetDeadline(time.Now().Add(f.limits.header))
	head, stun, err := sniff(conn)
	if err != nil {
		_ = conn.Close() // so the handshake does not wait again
		return false
	}

	taking.unread = head
	if stun {
		_ = conn.SetDeadline(time.Time{})
		f.turn(conn)
	}
	return stun
}

// sniffing wraps a connection that may turn out to be TURN. Those of other protocols stay as
// they are, because net/http looks for a *tls.Conn to serve HTTP/2.
func sniffing(conn *tls.Conn, turn func(net.Conn)) net.Conn {
	switch conn.ConnectionState().NegotiatedProtocol {
	case "", "http/1.1", alpnTURN:
		if turn != nil {
			return &sniffingConn{Conn: conn, turn: turn}
		}
	}
	return conn
}

// sniffingConn is an HTTP connection until its first bytes are a STUN request. It looks at them
// when net/http first reads, so a silent client is under the same deadline and the same
// connection limit as without TURN. To net/http, a TURN connection ends before its first byte.
type sniffingConn struct {
	replayConn
	turn    func(net.Conn)
	sniffed bool
	passed  atomic.Bool // to turn
}

// Read implements net.Conn.
func (c *sniffingConn) Read(b []byte) (int, error) {
	if !c.sniffed {
		c.sniffed = true
		head, stun, err := sniff(c.Conn)
		c.head = head
		switch {
		case err != nil:
			return 0, err
		case stun:
			c.passed.Store(true)
			_ = c.SetDeadline(time.Time{}) // that of the HTTP header
			c.turn(&c.replayConn)
		}
	}
	if c.passed.Load() {
		return 0, io.EOF
	}
	return c.replayConn.Read(b)
}

// Close implements net.Conn.
func (c *sniffingConn) Close() error {
	if c.passed.Load() {
		return nil
	}
	return c.Conn.Close()
}

// sniff reads until it can tell whether r begins with a STUN request (RFC 8489 §5): one byte of
// HTTP, and eight at most. The type of each request of STUN and TURN begins with a zero byte.
func sniff(r io.Reader) (head []byte, stun bool, err error) {
	const magicCookie = 0x2112a442
	head = make([]byte, 8)
	if n, err := io.ReadFull(r, head[:1]); err != nil || head[0] != 0 {
		return head[:n], false, err
	}
	if n, err := io.ReadFull(r, head[1:]); err != nil {
		return head[:1+n], false, err
	}
	return head, head[1]&0x10 == 0 && head[3]%4 == 0 && binary.BigEndian.Uint32(head[4:]) == magicCookie, nil
}

// replayConn returns bytes that were read from it before.
type replayConn struct {
	*tls.Conn
	head []byte
}

// Read implements net.Conn.
func (c *replayConn) Read(b []byte) (int, error) {
	if len(c.head) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.head)
	c.head = c.head[n:]
	return n, nil
}
