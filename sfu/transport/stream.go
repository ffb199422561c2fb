package transport

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/rawio"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	maxStreams    = 4096
	writeLimit    = 10 * time.Second // per write
	helloLimit    = 15 * time.Second // until an allocation exists
	silenceLimit  = 5 * time.Minute  // afterwards
	acceptPenalty = 50 * time.Millisecond
)

// Bounds of TLS handshakes: strangers may begin any number.
const (
	maxGreetings  = 128
	greetingLimit = 7 * time.Second
)

// stream is one client's TCP connection for TURN.
type stream struct {
	socket *Socket
	under  net.Conn // TCP
	conn   net.Conn // under, or TLS on it
	flow   turn.Flow
	since  int64 // when it was accepted
	wake   chan struct{}
	// sharedTCP says that another listener has accepted it, and that conn has no TLS.
	sharedTCP bool

	incoming atomic.Bool // another node forwards it to this one
	outgoing atomic.Bool // this node forwards it

	mu     sync.Mutex
	queue  queue
	closed bool
}

func (c *stream) turnFlow() turn.Flow {
	f := c.flow
	f.Forwarded = c.incoming.Load()
	return f
}

// accept serves a listener.
func (s *Socket) accept(ctx context.Context, l net.Listener) error {
	for {
		conn, err := l.Accept()
		switch {
		case err == nil && s.serve(conn, conn, l == s.secure):
		case err == nil:
			_ = conn.Close()
		case ctx.Err() != nil || errors.Is(err, net.ErrClosed):
			return nil
		default: // out of descriptors: wait for some
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(acceptPenalty):
			}
		}
	}
}

// Adopt serves TURN on a connection that another listener has accepted, within the same limits
// as the socket's own. It closes one that has no *net.TCPConn under it, or for which there is no room.
func (s *Socket) Adopt(conn net.Conn) {
	under := rawio.Socket(conn)
	if tcp, ok := under.(*net.TCPConn); !ok || !s.serve(tcp, conn, false) {
		_ = under.Close()
	}
}

// serve reads from conn, which is under or a layer on it, after a TLS handshake if secure is set.
func (s *Socket) serve(under, conn net.Conn, secure bool) bool {
	from := conn.RemoteAddr().(*net.TCPAddr).AddrPort() // behind a proxy, under has the proxy's address
	s.makeRoom()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.streams) >= s.options.maxStreams {
		return false
	}
	c := &stream{socket: s, under: under, conn: conn, since: s.Now(), wake: make(chan struct{}, 1)}
	c.sharedTCP = conn != under && !hasTLS(conn)
	begin := c.read
	if secure {
		select {
		case s.greeting <- struct{}{}:
		default:
			return false // too many handshakes
		}
		c.conn, begin = tls.Server(conn, s.options.TLS), c.greet
	}
	s.nextConn++
	c.flow = turn.Flow{Addr: netip.AddrPortFrom(from.Addr().Unmap(), from.Port()), Conn: s.nextConn}
	s.streams[c] = struct{}{}
	if s.tasks.GoOwned("turn read", c.crash, begin) && s.tasks.GoOwned("turn write", c.crash, c.drain) {
		return true
	}
	delete(s.streams, c)
	return false
}

// hasTLS reports whether one of a connection's layers is TLS.
func hasTLS(conn net.Conn) bool {
	switch layer := conn.(type) {
	case interface{ ConnectionState() tls.ConnectionState }:
		return true
	case interface{ NetConn() net.Conn }:
		return hasTLS(layer.NetConn())
	}
	return false
}

func (c *stream) isPlain() bool { return c.conn == c.under || c.sharedTCP }

// Rules by which a connection gives way when there are too many. Browsers keep
// one for a minute after each round of negotiation.
const (
	roomSearch = 64               // connections that are looked at, of many
	idleStream = 10 * time.Second // without use
)

// makeRoom ends a connection if there is no place for another: the oldest of
// those without an allocation, or else one that was not used for long.
func (s *Socket) makeRoom() {
	if c := s.dispensable(); c != nil {
		c.close()
	}
}

// dispensable is the connection that gives way to another, nil: none has to, or
// none can.
func (s *Socket) dispensable() *stream {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.streams) < s.options.maxStreams {
		return nil
	}
	var stranger, idle *stream
	least, looked := s.Now(), 0
	for c := range s.streams { // in random order
		switch a := s.turn.Find(c.turnFlow()); {
		case c.outgoing.Load() && time.Duration(s.Now()-c.since) > s.options.helloLimit: // the other node has authenticated it
		case a == nil && (stranger == nil || c.since < stranger.since):
			stranger = c
		case a != nil && a.Used() < least && s.silence(a.Used()) > idleStream:
			idle, least = c, a.Used()
		}
		if looked++; looked == roomSearch {
			break
		}
	}
	if stranger != nil {
		return stranger
	}
	return idle
}

// greet shakes hands before anything is read.
func (c *stream) greet(ctx context.Context) error {
	if c.handshake(ctx) != nil {
		c.close()
		return nil // a stranger's fault
	}
	return c.read(ctx)
}

func (c *stream) handshake(ctx context.Context) error {
	defer func() { <-c.socket.greeting }()
	ctx, cancel := context.WithTimeout(ctx, c.socket.options.greetingLimit)
	defer cancel()
	return c.conn.(*tls.Conn).HandshakeContext(ctx)
}

// close ends the connection, which has no place any more when it returns.
func (c *stream) close() {
	c.mu.Lock()
	first := !c.closed
	c.closed = true
	c.mu.Unlock()
	if first {
		_ = c.under.Close() // a farewell in TLS could wait for the client
		select {
		case c.wake <- struct{}{}:
		default:
		}
		c.socket.turn.Gone(c.turnFlow())
	}
	c.socket.mu.Lock()
	delete(c.socket.streams, c)
	c.socket.mu.Unlock()
}

// read takes messages off the stream (RFC 8656 §12.5: channel data is padded
// to four bytes).
func (c *stream) read(ctx context.Context) error {
	defer c.close()
	in := bufio.NewReaderSize(c.conn, 64<<10)
	for first, allocated := true, false; ; first = false {
		// Without an allocation the client is not authenticated, and its messages extend nothing.
		was := allocated
		if allocated = c.socket.turn.Find(c.turnFlow()) != nil; allocated {
			_ = c.conn.SetReadDeadline(time.Now().Add(silenceLimit))
		} else if first || was {
			_ = c.conn.SetReadDeadline(time.Now().Add(c.socket.options.helloLimit))
		}
		p, err := readMessage(in, &c.socket.pool)
		if err != nil {
			return nil
		}
		if f := c.socket.forwarder.Load(); f != nil && !allocated && f.intercept(ctx, c, p.Bytes(), in) {
			if p.Release(); c.incoming.Load() {
				continue
			}
			return nil
		}
		p.Arrival = c.socket.Now()
		c.socket.demux(p, c.turnFlow(), via{stream: c})
	}
}

var errFraming = errors.New("neither STUN nor channel data")

func readMessage(in *bufio.Reader, pool *rtp.Pool) (*rtp.Packet, error) {
	head, err := in.Peek(4)
	if err != nil {
		return nil, err
	}
	size, padding := int(binary.BigEndian.Uint16(head[2:])), 0
	switch {
	case head[0] < 4: // STUN
		size += 20
	case head[0] >= 0x40 && head[0] <= 0x4f:
		size += 4
		padding = -size & 3
	default:
		return nil, errFraming
	}
	if size+padding > rtp.MaxSize {
		return nil, errFraming
	}
	p := pool.Fit(size + padding)
	if _, err := io.ReadFull(in, p.Buffer()[:size+padding]); err != nil {
		p.Release()
		return nil, err
	}
	p.SetSize(size)
	return p, nil
}

// write queues a message.
func (c *stream) write(b []byte, of content) {
	now := c.socket.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.queue.add(b, of, now)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// take appends the queued messages to out.
func (c *stream) take(out []byte) (_ []byte, closed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queue.take(out, c.socket.Now()), c.closed
}

// crash closes the connection after a panic of one of its goroutines.
func (c *stream) crash(error) { c.close() }

func (c *stream) drain(ctx context.Context) error {
	defer c.close()
	if tcp, ok := c.under.(*net.TCPConn); ok {
		limitUnsent(tcp)
	}
	var out []byte
	for {
		var closed bool
		out, closed = c.take(out[:0])
		switch {
		case closed:
			return nil
		case len(out) > 0:
			if _, err := run.Write(c.conn, out, writeLimit); err != nil {
				return nil
			}
			continue
		}
		select {
		case <-ctx.Done():
			return nil
		case <-c.wake:
		}
	}
}
