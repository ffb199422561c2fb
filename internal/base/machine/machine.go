// Package machine is what a node uses of the computer that it runs on: its network, its CPU
// accounting, and its disk. A simulation gives each node a Machine of its own, so that
// a whole cluster runs in one process, on simulated time.
package machine

import (
	"context"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Machine is System, or a simulated one. The methods behave as their namesakes in package net.
type Machine interface {
	Listen(ctx context.Context, config *net.ListenConfig, network, address string) (net.Listener, error)
	ListenUDP(address netip.AddrPort) (UDPConn, error)
	Dial(ctx context.Context, dialer *net.Dialer, network, address string) (net.Conn, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	// InterfaceAddrs has each address with the length of its network. IPv4 is never mapped to IPv6.
	InterfaceAddrs() ([]netip.Prefix, error)

	// ProcessorTime is the CPU time that the node has used.
	ProcessorTime() time.Duration
	// Root has /proc and /sys.
	Root() fs.FS
	// AwaitDisk precedes each commit of the state file. It blocks while a simulated disk is stalled, and
	// returns the error of one that fails.
	AwaitDisk() error
	// DiskSpace is in bytes, of the file system that has or would have a folder. A size of 0 is unknown.
	DiskSpace(folder string) (free, size uint64)
}

// UDPConn is a *net.UDPConn on System. The packet path then uses its descriptor, and not this interface.
type UDPConn interface {
	net.PacketConn
	ReadFromUDPAddrPort(b []byte) (n int, from netip.AddrPort, err error)
	WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error)
}

// SimulatedTCP is a connection of a simulated Machine. It has what a kernel offers through socket options.
type SimulatedTCP interface {
	RoundTripTime() time.Duration
	// LimitRTO bounds the interval between retransmissions; 0 keeps the default.
	LimitRTO(limit time.Duration)
}

type key struct{}

// With returns a context for the start of a node. Each part of the node takes the Machine from it.
func With(ctx context.Context, m Machine) context.Context { return context.WithValue(ctx, key{}, m) }

// From returns the Machine of With, or System.
func From(ctx context.Context) Machine {
	if m, ok := ctx.Value(key{}).(Machine); ok {
		return m
	}
	return System{}
}

// HasAddress reports whether an interface of m has the address. If they cannot be listed, none has.
func HasAddress(m Machine, addr netip.Addr) bool {
	own, _ := m.InterfaceAddrs()
	return slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Addr() == addr })
}

// System is the real machine.
type System struct{}

// Listen implements Machine.
func (System) Listen(ctx context.Context, config *net.ListenConfig, network, address string) (net.Listener, error) {
	return config.Listen(ctx, network, address)
}

// ListenUDP implements Machine.
func (System) ListenUDP(address netip.AddrPort) (UDPConn, error) {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(address))
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// Dial implements Machine.
func (System) Dial(ctx context.Context, dialer *net.Dialer, network, address string) (net.Conn, error) {
	return dialer.DialContext(ctx, network, address)
}

// LookupNetIP implements Machine.
func (System) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, network, host)
}

// InterfaceAddrs implements Machine.
func (System) InterfaceAddrs() ([]netip.Prefix, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, err
	}

	var list []netip.Prefix
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			list = append(list, p)
		}
	}
	return list, nil
}

// ProcessorTime implements Machine.
func (System) ProcessorTime() time.Duration { return run.ProcessorTime() }

// Root implements Machine.
func (System) Root() fs.FS { return os.DirFS("/") }
