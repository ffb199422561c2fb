package simnet

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"
)

// maxDatagrams bounds what a socket has not read yet, and what is in flight to it.
const maxDatagrams = 8192

type datagram struct {
	data []byte
	from netip.AddrPort
	due  time.Time
}

// UDPConn is a UDP socket. Writes never block.
type UDPConn struct {
	process  *Process
	port     port
	remote   netip.AddrPort
	queue    []datagram // by due time
	readable signal
	deadline time.Time
	closed   bool
}

// ReadFromUDPAddrPort implements machine.UDPConn.
func (c *UDPConn) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	mu := &c.process.host.network.mu
	mu.Lock()
	defer mu.Unlock()
	for {
		switch {
		case c.closed:
			return 0, netip.AddrPort{}, opError("read", net.ErrClosed)
		case expired(c.deadline):
			return 0, netip.AddrPort{}, opError("read", os.ErrDeadlineExceeded)
		case len(c.queue) == 0:
			c.readable.wait(mu, c.deadline)
		case !expired(c.queue[0].due):
			c.readable.wait(mu, c.deadline, c.queue[0].due)
		default:
			d := c.queue[0]
			c.queue = c.queue[1:]
			return copy(b, d.data), d.from, nil
		}
	}
}

// WriteToUDPAddrPort implements machine.UDPConn.
func (c *UDPConn) WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error) {
	h := c.process.host
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if c.closed {
		return 0, opError("write", net.ErrClosed)
	}
	to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	destination, source := h.route(to.Addr())
	if destination == nil {
		return len(b), nil
	}
	from := c.port.at
	if from.Addr().IsUnspecified() {
		from = netip.AddrPortFrom(source, from.Port())
	}
	due, result := h.transmit(destination, Packet{From: from, To: to, UDP: true, Size: len(b), Datagram: b})
	if receiver, ok := destination.socketAt(port{udp: true, at: to}).(*UDPConn); ok && result == delivered {
		receiver.enqueue(datagram{bytes.Clone(b), from, due})
	}
	return len(b), nil
}

func (c *UDPConn) enqueue(d datagram) {
	if len(c.queue) >= maxDatagrams {
		return
	}
	i := len(c.queue)
	for i > 0 && c.queue[i-1].due.After(d.due) {
		i--
	}
	if c.queue = slices.Insert(c.queue, i, d); i == 0 {
		c.readable.notify()
	}
}

// ReadFrom implements net.PacketConn.
func (c *UDPConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := c.ReadFromUDPAddrPort(b)
	return n, net.UDPAddrFromAddrPort(from), err
}

// WriteTo implements net.PacketConn.
func (c *UDPConn) WriteTo(b []byte, to net.Addr) (int, error) {
	address, ok := to.(*net.UDPAddr)
	if !ok {
		return 0, opError("write", net.InvalidAddrError(to.String()))
	}
	return c.WriteToUDPAddrPort(b, address.AddrPort())
}

// Read implements net.Conn.
func (c *UDPConn) Read(b []byte) (int, error) {
	n, _, err := c.ReadFromUDPAddrPort(b)
	return n, err
}

// Write implements net.Conn.
func (c *UDPConn) Write(b []byte) (int, error) { return c.WriteToUDPAddrPort(b, c.remote) }

// Close implements net.Conn.
func (c *UDPConn) Close() error { return c.process.close(c) }

func (c *UDPConn) closeLocked() {
	c.closed, c.queue = true, nil
	c.readable.notify()
	delete(c.process.host.ports, c.port)
	delete(c.process.sockets, c)
}

// LocalAddr implements net.Conn.
func (c *UDPConn) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(c.port.at) }

// RemoteAddr implements net.Conn. As for a real socket, it is nil unless the socket is connected.
func (c *UDPConn) RemoteAddr() net.Addr {
	if !c.remote.IsValid() {
		return nil
	}
	return net.UDPAddrFromAddrPort(c.remote)
}

// SetDeadline implements net.Conn.
func (c *UDPConn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetReadDeadline implements net.Conn.
func (c *UDPConn) SetReadDeadline(t time.Time) error {
	c.process.setDeadline(&c.deadline, t, &c.readable)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (*UDPConn) SetWriteDeadline(time.Time) error { return nil }
