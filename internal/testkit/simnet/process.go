package simnet

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"testing/fstest"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
)

var errKilled = errors.New("the process has been killed")

// Process is a host as one run of a program sees it. It implements machine.Machine.
type Process struct {
	host    *Host
	sockets map[socket]struct{}
	killed  bool
}

// socket is what the kernel closes when its process ends.
type socket interface{ closeLocked() }

// NewProcess returns the view of a program that starts on the host.
func (h *Host) NewProcess() *Process { return &Process{host: h, sockets: map[socket]struct{}{}} }

// Kill closes the sockets of the process, and refuses new ones. Its goroutines reach no socket afterwards.
func (p *Process) Kill() {
	p.host.network.mu.Lock()
	defer p.host.network.mu.Unlock()
	p.killed = true
	for s := range p.sockets {
		s.closeLocked()
	}
}

// Listen implements machine.Machine. It ignores socket options.
func (p *Process) Listen(ctx context.Context, _ *net.ListenConfig, network, address string) (net.Listener, error) {
	at, err := p.resolve(ctx, network, address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	l := &listener{process: p}
	if l.port, err = p.bind(port{at: at}, l); err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: net.TCPAddrFromAddrPort(at), Err: err}
	}
	return l, nil
}

// ListenUDP implements machine.Machine.
func (p *Process) ListenUDP(at netip.AddrPort) (machine.UDPConn, error) {
	c, err := p.OpenUDP(at, netip.AddrPort{})
	if err != nil {
		return nil, err
	}
	return c, nil
}

// OpenUDP binds a UDP socket. remote is the destination of Write, and may be zero.
func (p *Process) OpenUDP(at, remote netip.AddrPort) (*UDPConn, error) {
	c := &UDPConn{process: p, remote: remote}
	var err error
	if c.port, err = p.bind(port{udp: true, at: at}, c); err != nil {
		return nil, &net.OpError{Op: "listen", Net: "udp", Addr: net.UDPAddrFromAddrPort(at), Err: err}
	}
	return c, nil
}

func (p *Process) bind(wanted port, s socket) (port, error) {
	p.host.network.mu.Lock()
	defer p.host.network.mu.Unlock()
	if p.killed {
		return wanted, errKilled
	}
	bound, err := p.host.bind(wanted, s)
	if err == nil {
		p.sockets[s] = struct{}{}
	}
	return bound, err
}

// Dial implements machine.Machine. Of the dialer, it uses Timeout and Control, which gets no descriptor.
func (p *Process) Dial(ctx context.Context, dialer *net.Dialer, network, address string) (net.Conn, error) {
	if dialer.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, dialer.Timeout)
		defer cancel()
	}
	to, err := p.resolve(ctx, network, address)
	if err == nil && dialer.Control != nil {
		err = dialer.Control(network, to.String(), nil)
	}
	var conn net.Conn
	switch {
	case err != nil:
	case strings.HasPrefix(network, "udp"):
		source := p.host.Addr
		if to.Addr().IsLoopback() {
			source = loopback()
		}
		conn, err = p.OpenUDP(netip.AddrPortFrom(source, 0), to)
	default:
		conn, err = p.connect(ctx, to)
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return conn, nil
}

func (p *Process) resolve(ctx context.Context, network, address string) (netip.AddrPort, error) {
	host, service, err := net.SplitHostPort(address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	number, err := strconv.ParseUint(service, 10, 16)
	if err != nil {
		return netip.AddrPort{}, err
	}
	addrs := []netip.Addr{netip.IPv4Unspecified()}
	if host != "" {
		if addrs, err = p.LookupNetIP(ctx, "ip", host); err != nil {
			return netip.AddrPort{}, err
		}
	}
	addr := addrs[0].Unmap()
	if strings.HasSuffix(network, "6") || addr.Is6() && !addr.IsUnspecified() {
		return netip.AddrPort{}, syscall.EAFNOSUPPORT
	}
	return netip.AddrPortFrom(addr, uint16(number)), nil
}

// LookupNetIP implements machine.Machine. The only host name is localhost.
func (p *Process) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr}, nil
	}
	if host == "localhost" {
		return []netip.Addr{loopback()}, nil
	}
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

// InterfaceAddrs implements machine.Machine.
func (p *Process) InterfaceAddrs() ([]netip.Prefix, error) {
	return []netip.Prefix{netip.PrefixFrom(loopback(), 8), netip.PrefixFrom(p.host.Addr, 24)}, nil
}

// ProcessorTime implements machine.Machine. Computation takes no simulated time.
func (*Process) ProcessorTime() time.Duration { return 0 }

// Root implements machine.Machine. The host has no cgroups.
func (*Process) Root() fs.FS { return fstest.MapFS{} }

// AwaitDisk implements machine.Machine.
func (p *Process) AwaitDisk() error {
	p.host.network.mu.Lock()
	until := p.host.diskStalledUntil
	p.host.network.mu.Unlock()
	time.Sleep(max(time.Until(until), time.Duration(p.host.syncLatency.Load())))
	p.host.network.mu.Lock()
	defer p.host.network.mu.Unlock()
	return p.host.diskFailure
}

// DiskSpace implements machine.Machine.
func (p *Process) DiskSpace(string) (free, size uint64) {
	p.host.network.mu.Lock()
	defer p.host.network.mu.Unlock()
	return DiskSize - p.host.diskUsed, DiskSize
}

func (p *Process) close(s socket) error {
	p.host.network.mu.Lock()
	defer p.host.network.mu.Unlock()
	if _, open := p.sockets[s]; !open {
		return opError("close", net.ErrClosed)
	}
	s.closeLocked()
	return nil
}

func (p *Process) setDeadline(deadline *time.Time, t time.Time, waiters *signal) {
	p.host.network.mu.Lock()
	defer p.host.network.mu.Unlock()
	*deadline = t
	waiters.notify()
}

func opError(op string, err error) error { return &net.OpError{Op: op, Net: "simulated", Err: err} }
