package simnet

import (
	"context"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// As on Linux.
const (
	firstSYNRetry = time.Second
	lastSYNRetry  = 64 * time.Second
	arpTimeout    = 3 * time.Second
)

type listener struct {
	process  *Process
	port     port
	backlog  []*TCPConn
	incoming signal
	closed   bool
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.port.at) }

func (l *listener) Accept() (net.Conn, error) {
	mu := &l.process.host.network.mu
	mu.Lock()
	defer mu.Unlock()
	for !l.closed && len(l.backlog) == 0 {
		l.incoming.wait(mu)
	}
	if l.closed {
		return nil, opError("accept", net.ErrClosed)
	}
	conn := l.backlog[0]
	l.backlog = l.backlog[1:]
	return conn, nil
}

func (l *listener) Close() error { return l.process.close(l) }

func (l *listener) closeLocked() {
	for _, conn := range l.backlog {
		conn.closeLocked()
	}
	l.closed, l.backlog = true, nil
	l.incoming.notify()
	delete(l.process.host.ports, l.port)
	delete(l.process.sockets, l)
}

// connect performs the handshake of TCP.
func (p *Process) connect(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	h := p.host
	h.network.mu.Lock()
	server, source := h.route(to.Addr())
	from := netip.AddrPortFrom(source, h.ephemeralPort())
	h.network.mu.Unlock()
	if server == nil {
		return nil, sleep(ctx, arpTimeout, syscall.EHOSTUNREACH)
	}
	for retry := firstSYNRetry; retry <= lastSYNRetry; retry *= 2 {
		h.network.mu.Lock()
		roundTrip, result := h.exchange(server, from, to)
		h.network.mu.Unlock()
		switch result {
		case rejected:
			return nil, syscall.ECONNREFUSED
		case delivered:
			if err := sleep(ctx, roundTrip, nil); err != nil {
				return nil, err
			}
			return p.establish(server, from, to)
		case lost, dropped:
			if err := sleep(ctx, retry, nil); err != nil {
				return nil, err
			}
		}
	}
	return nil, syscall.ETIMEDOUT
}

// exchange sends an empty segment in each direction.
func (h *Host) exchange(server *Host, from, to netip.AddrPort) (time.Duration, outcome) {
	there, result := h.transmit(server, Packet{From: from, To: to})
	if result != delivered {
		return 0, result
	}
	_, result = server.transmit(h, Packet{From: to, To: from})
	return time.Until(there) + server.linkTo(h).delay, result
}

func (p *Process) establish(server *Host, from, to netip.AddrPort) (net.Conn, error) {
	p.host.network.mu.Lock()
	defer p.host.network.mu.Unlock()
	l, listens := server.socketAt(port{at: to}).(*listener)
	switch {
	case p.killed:
		return nil, errKilled
	case !listens:
		return nil, syscall.ECONNREFUSED
	}
	dialed, accepted := p.newTCPConn(from), l.process.newTCPConn(to)
	dialed.peer, accepted.peer = accepted, dialed
	l.backlog = append(l.backlog, accepted)
	l.incoming.notify()
	return dialed, nil
}

// sleep returns result, unless the context ends first.
func sleep(ctx context.Context, d time.Duration, result error) error {
	select {
	case <-time.After(d):
		return result
	case <-ctx.Done():
		return ctx.Err()
	}
}
