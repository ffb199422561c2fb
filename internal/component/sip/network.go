package sip

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/fjord-media/fjord/internal/base/machine"
)

func (a *Agent) machine() machine.Machine {
	if a.Machine == nil {
		return machine.System{}
	}
	return a.Machine
}

// listenUDP opens a port for IPv4 only. On the system, Machine.ListenUDP would also take IPv6.
func (a *Agent) listenUDP(ip netip.Addr, port int) (machine.UDPConn, error) {
	at := netip.AddrPortFrom(ip, uint16(port))
	if _, system := a.machine().(machine.System); !system {
		return a.Machine.ListenUDP(at)
	}
	conn, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(at))
	if err != nil {
		return nil, err
	}
	return conn, nil
}

func (a *Agent) dialTCP(ctx context.Context, network, address string) (net.Conn, error) {
	return a.machine().Dial(ctx, &net.Dialer{}, network, address)
}

// machineResolver resolves names as a machine does. Only the system has SRV records.
type machineResolver struct{ machine.Machine }

func (r machineResolver) LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error) {
	if _, system := r.Machine.(machine.System); !system {
		return "", nil, errors.ErrUnsupported
	}
	return net.DefaultResolver.LookupSRV(ctx, service, proto, name)
}
