package simnet

import (
	"bytes"
	"cmp"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

const (
	segmentSize = 1400
	// bufferSize bounds what has been written and not read. A write beyond it blocks.
	bufferSize = 1 << 20
	// fastRetransmit is added to the round trip time after a single loss, for the duplicate ACKs.
	fastRetransmit = 10 * time.Millisecond

	// As on Linux.
	minRTO  = 200 * time.Millisecond
	maxRTO  = 120 * time.Second
	timeout = 15 * time.Minute
)

// segment is data, or the end of the stream if err is set.
type segment struct {
	data []byte
	err  error
	due  time.Time
}

// TCPConn is one end of a connection. It implements machine.SimulatedTCP.
type TCPConn struct {
	process *Process
	at      netip.AddrPort
	peer    *TCPConn
	closed  bool

	received     []segment // in order, and possibly still in flight
	readable     signal
	readDeadline time.Time

	unsent        []segment // the first one waits for its retransmission
	buffered      int       // bytes that the peer has not read
	writeErr      error
	writable      signal
	writeDeadline time.Time
	rto, rtoLimit time.Duration // rto is 0 while the last segment has passed
	failingSince  time.Time
}

func (p *Process) newTCPConn(at netip.AddrPort) *TCPConn {
	c := &TCPConn{process: p, at: at}
	p.sockets[c] = struct{}{}
	return c
}

// Read implements net.Conn.
func (c *TCPConn) Read(b []byte) (int, error) {
	mu := &c.process.host.network.mu
	mu.Lock()
	defer mu.Unlock()
	for {
		switch {
		case c.closed:
			return 0, opError("read", net.ErrClosed)
		case expired(c.readDeadline):
			return 0, opError("read", os.ErrDeadlineExceeded)
		case len(c.received) == 0:
			c.readable.wait(mu, c.readDeadline)
		case !expired(c.received[0].due):
			c.readable.wait(mu, c.readDeadline, c.received[0].due)
		case c.received[0].err != nil:
			return 0, c.received[0].err
		default:
			return c.take(b), nil
		}
	}
}

// take copies the data that has arrived.
func (c *TCPConn) take(b []byte) (n int) {
	for n < len(b) && len(c.received) > 0 && c.received[0].err == nil && expired(c.received[0].due) {
		s := &c.received[0]
		copied := copy(b[n:], s.data)
		if n, s.data = n+copied, s.data[copied:]; len(s.data) == 0 {
			c.received = c.received[1:]
		}
	}
	c.peer.buffered -= n
	c.peer.writable.notify()
	return n
}

// Write implements net.Conn.
func (c *TCPConn) Write(b []byte) (n int, err error) {
	mu := &c.process.host.network.mu
	mu.Lock()
	defer mu.Unlock()
	for n < len(b) {
		switch {
		case c.closed:
			return n, opError("write", net.ErrClosed)
		case c.writeErr != nil:
			return n, opError("write", c.writeErr)
		case expired(c.writeDeadline):
			return n, opError("write", os.ErrDeadlineExceeded)
		case c.buffered >= bufferSize:
			c.writable.wait(mu, c.writeDeadline)
		default:
			size := min(len(b)-n, segmentSize)
			c.buffered += size
			c.send(segment{data: bytes.Clone(b[n : n+size])})
			n += size
		}
	}
	return n, nil
}

func (c *TCPConn) send(s segment) {
	if c.unsent = append(c.unsent, s); len(c.unsent) == 1 {
		c.flush()
	}
}

// flush transmits segments in order, up to the first that does not pass.
func (c *TCPConn) flush() {
	for len(c.unsent) > 0 {
		s := c.unsent[0]
		due, result := c.process.host.transmit(c.peer.process.host, Packet{From: c.at, To: c.peer.at, Size: len(s.data)})
		switch {
		case result == rejected:
			c.fail(syscall.ECONNRESET, time.Now())
		case result != delivered:
			c.retransmitLater(result)
			return
		case c.peer.closed || c.peer.writeErr != nil:
			c.fail(syscall.ECONNRESET, due.Add(c.roundTripTime()/2))
		default:
			s.due, c.rto, c.unsent = due, 0, c.unsent[1:]
			c.peer.receive(s)
		}
	}
}

func (c *TCPConn) receive(s segment) {
	if c.received = append(c.received, s); len(c.received) == 1 {
		c.readable.notify()
	}
}

func (c *TCPConn) retransmitLater(cause outcome) {
	switch {
	case c.rto == 0 && cause == lost:
		c.rto, c.failingSince = c.roundTripTime()+fastRetransmit, time.Now()
	case c.rto == 0:
		c.rto, c.failingSince = c.roundTripTime()+minRTO, time.Now()
	case time.Since(c.failingSince) > timeout:
		c.fail(syscall.ETIMEDOUT, time.Now())
		return
	default:
		c.rto = min(max(2*c.rto, minRTO), cmp.Or(c.rtoLimit, maxRTO))
	}
	time.AfterFunc(c.rto, func() {
		c.process.host.network.mu.Lock()
		defer c.process.host.network.mu.Unlock()
		c.flush()
	})
}

// fail ends the connection at this end. The reader gets the error after what has been received, and not before due.
func (c *TCPConn) fail(err error, due time.Time) {
	c.unsent, c.writeErr = nil, err
	c.writable.notify()
	c.receive(segment{err: opError("read", err), due: due})
}

// Close implements net.Conn. What has been written is still delivered.
func (c *TCPConn) Close() error { return c.process.close(c) }

func (c *TCPConn) closeLocked() {
	if c.closed {
		return
	}
	c.closed, c.received = true, nil
	c.readable.notify()
	c.writable.notify()
	delete(c.process.sockets, c)
	c.peer.buffered = 0 // the peer's next segment gets a reset
	c.peer.writable.notify()
	if c.writeErr == nil {
		c.send(segment{err: io.EOF})
	}
}

// RoundTripTime implements machine.SimulatedTCP.
func (c *TCPConn) RoundTripTime() time.Duration {
	c.process.host.network.mu.Lock()
	defer c.process.host.network.mu.Unlock()
	return c.roundTripTime()
}

func (c *TCPConn) roundTripTime() time.Duration {
	here, there := c.process.host, c.peer.process.host
	return here.linkTo(there).delay + there.linkTo(here).delay
}

// LimitRTO implements machine.SimulatedTCP.
func (c *TCPConn) LimitRTO(limit time.Duration) {
	c.process.host.network.mu.Lock()
	defer c.process.host.network.mu.Unlock()
	c.rtoLimit = limit
}

// LocalAddr implements net.Conn.
func (c *TCPConn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.at) }

// RemoteAddr implements net.Conn.
func (c *TCPConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer.at) }

// SetDeadline implements net.Conn.
func (c *TCPConn) SetDeadline(t time.Time) error {
	c.process.setDeadline(&c.readDeadline, t, &c.readable)
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *TCPConn) SetReadDeadline(t time.Time) error {
	c.process.setDeadline(&c.readDeadline, t, &c.readable)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (c *TCPConn) SetWriteDeadline(t time.Time) error {
	c.process.setDeadline(&c.writeDeadline, t, &c.writable)
	return nil
}
