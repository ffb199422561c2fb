package listener

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/rawio"
	"github.com/fjord-media/fjord/internal/base/run"
)

// takingListener accepts connections that end when the client takes nothing. There is
// no limit for a whole answer: recordings are large, and some networks slow.
type takingListener struct {
	net.Listener
	limit time.Duration
}

// Accept implements net.Listener.
func (l takingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	limitUnsent(rawio.Socket(conn))
	return &takingConn{Conn: conn, limit: l.limit}, nil
}

// takingConn ends a write when the client has taken no byte for the limit, unless
// whoever writes has set a deadline. http.Server's WriteTimeout, and a deadline for
// each piece, would cut off clients that read slowly: Linux wakes a writer only when a
// third of the send buffer is free, and that may be a megabyte. Hence the looks in
// between.
type takingConn struct {
	net.Conn
	limit time.Duration

	mu     sync.Mutex
	own    bool      // the writer has set a deadline
	waited time.Time // when a write last had to wait for the client, or the network

	// quick is the takingStream.quick of the HTTP/2 streams that have ended. The next long response takes all
	// of it, so that a viewer's parts need no small pieces, and simultaneous responses still begin with those.
	quick atomic.Int64

	unread []byte // what passPlainTURN has looked at
}

// Read implements net.Conn.
func (c *takingConn) Read(b []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// looks is how often within the limit a blocked write looks for room.
const looks = 6

// Write implements net.Conn.
func (c *takingConn) Write(b []byte) (n int, err error) {
	for taken := time.Now(); ; {
		if !c.untilNextLook() {
			more, err := c.Conn.Write(b[n:])
			return n + more, err
		}
		began := time.Now()
		more, err := c.Conn.Write(b[n:])
		if n += more; more > 0 {
			taken = time.Now()
		}
		c.noteWait(began)
		switch {
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return n, err
		case run.Silence(taken) >= c.limit:
			c.abort()
			return n, err
		}
	}
}

// noteWait notes whether a write that began at a moment, and has ended, had to wait.
func (c *takingConn) noteWait(began time.Time) {
	if now := time.Now(); now.Sub(began) > c.limit/1000 {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.waited = now
	}
}

// slow says whether a write has had to wait within the limit.
func (c *takingConn) slow() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.waited) < c.limit
}

// abort closes the connection and drops what the system still holds for the client.
// Otherwise TLS would wait some seconds to say goodbye, and the system minutes.
func (c *takingConn) abort() {
	if tcp, ok := rawio.Socket(c).(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = c.Conn.Close()
}

// untilNextLook limits the next write; false: the writer has done so.
func (c *takingConn) untilNextLook() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.own && c.Conn.SetWriteDeadline(time.Now().Add(c.limit/looks)) == nil
}

// SetWriteDeadline implements net.Conn.
func (c *takingConn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.own = !t.IsZero()
	return c.Conn.SetWriteDeadline(t)
}

// SetDeadline implements net.Conn.
func (c *takingConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// NetConn is the connection under this one, as tls.Conn has it.
func (c *takingConn) NetConn() net.Conn { return c.Conn }

// CloseWrite has net/http end a connection so that the client gets the last answer.
func (c *takingConn) CloseWrite() error {
	if half, ok := rawio.Socket(c).(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// takingStreams ends an HTTP/2 stream when the client takes nothing of the answer.
// Its connection does not tell: streams have windows of their own (RFC 9113 §5.2).
func takingStreams(h http.Handler, limit time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor < 2 {
			h.ServeHTTP(w, r)
			return
		}
		s := &takingStream{ResponseWriter: w, control: http.NewResponseController(w), limit: limit}
		if conn, ok := r.Context().Value(connKey{}).(net.Conn); ok {
			s.conn, _ = withoutTLS(conn).(*takingConn)
		}
		defer s.end()
		h.ServeHTTP(s, r)
		discardUnread(s.control, r)
	})
}

func withoutTLS(conn net.Conn) net.Conn {
	switch secure := conn.(type) {
	case *tls.Conn:
		return secure.NetConn()
	case *sniffingConn:
		return secure.NetConn()
	}
	return conn
}

type takingStream struct {
	http.ResponseWriter
	control *http.ResponseController
	conn    *takingConn
	limit   time.Duration
	long    bool  // it has had a write of more than a small piece
	quick   int64 // bytes that the client has taken without delay, in a row
}

// patience is how many times the limit a stream has whose connection is slow: it may
// have to wait for a hundred others.
const patience = 10

// extend gives the client the time for the next piece.
func (s *takingStream) extend() {
	limit := s.limit
	if s.conn != nil && s.conn.slow() {
		limit *= patience
	}
	_ = s.control.SetWriteDeadline(time.Now().Add(limit)) // HTTP/2 has it
}

// end follows the handler, after which the last bytes are written.
func (s *takingStream) end() {
	s.extend()
	if s.conn != nil {
		s.conn.quick.Add(s.quick)
	}
}

// Sizes of the pieces that a client has to take within the limit, in bytes. Dozens of
// streams may share a slow network: each then gets little in that time. Large pieces
// cost less, and are for clients that have taken more at once than buffers hold.
const (
	smallPiece = 4 << 10 // net/http collects as much before it writes
	largePiece = 64 << 10
)

// Write implements http.ResponseWriter.
func (s *takingStream) Write(b []byte) (n int, err error) {
	if !s.long && len(b) > smallPiece && s.conn != nil {
		s.long = true
		s.quick += s.conn.quick.Swap(0)
	}

	for {
		s.extend()
		began := time.Now()
		piece := int(min(max(s.quick/16, smallPiece), largePiece))
		more, err := s.ResponseWriter.Write(b[n:min(n+piece, len(b))])
		n += more

		s.quick += int64(more)
		if err != nil || time.Since(began) > s.limit/100 {
			s.quick = 0
		}
		if err != nil || n == len(b) {
			return n, err
		}
	}
}

// Unwrap is for http.ResponseController.
func (s *takingStream) Unwrap() http.ResponseWriter { return s.ResponseWriter }
