package simnet

import (
	"net/netip"
	"syscall"
)

// The range of ephemeral ports.
const (
	firstEphemeral = 32768
	ephemeralPorts = 16384
)

// port is a bound address. The unspecified address stands for all addresses of the host.
type port struct {
	udp bool
	at  netip.AddrPort
}

// bind reserves an address for a socket. Port 0 takes an ephemeral one.
func (h *Host) bind(p port, socket any) (port, error) {
	switch addr := p.at.Addr().Unmap(); {
	case !addr.IsValid() || addr.IsUnspecified():
		p.at = netip.AddrPortFrom(netip.IPv4Unspecified(), p.at.Port())
	case addr.Is6():
		return p, syscall.EAFNOSUPPORT
	case addr != h.Addr && !addr.IsLoopback():
		return p, syscall.EADDRNOTAVAIL
	default:
		p.at = netip.AddrPortFrom(addr, p.at.Port())
	}
	if p.at.Port() == 0 {
		p.at = netip.AddrPortFrom(p.at.Addr(), h.ephemeralPort())
	}
	for other := range h.ports {
		overlaps := other.at.Addr() == p.at.Addr() || other.at.Addr().IsUnspecified() || p.at.Addr().IsUnspecified()
		if other.udp == p.udp && other.at.Port() == p.at.Port() && overlaps {
			return p, syscall.EADDRINUSE
		}
	}
	h.ports[p] = socket
	return p, nil
}

func (h *Host) ephemeralPort() uint16 {
	h.lastPort = (h.lastPort + 1) % ephemeralPorts
	return firstEphemeral + h.lastPort
}

// socketAt returns the socket that receives at an address, or nil.
func (h *Host) socketAt(p port) any {
	if socket := h.ports[p]; socket != nil {
		return socket
	}
	return h.ports[port{p.udp, netip.AddrPortFrom(netip.IPv4Unspecified(), p.at.Port())}]
}
