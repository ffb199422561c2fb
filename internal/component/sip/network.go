package sip

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"

	"golang.org/x/net/ipv4"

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
	return a.machine().Dial(ctx, &net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(a.source(), 0))}, network, address)
}

// source is the advertised address if the machine has it, because providers expect packets from there.
// Otherwise, as behind a NAT, it is unspecified. So it is for 127.0.0.1, which reaches no other machine.
func (a *Agent) source() netip.Addr {
	a.findSource.Do(func() {
		a.sourceIP = netip.IPv4Unspecified()
		ip, _ := netip.ParseAddr(a.IP)
		own, _ := a.machine().InterfaceAddrs() // without them, the kernel chooses
		for _, prefix := range own {
			if ip.Is4() && a.IP != "127.0.0.1" && (prefix.Addr() == ip || ip.IsLoopback() && prefix.Contains(ip)) {
				a.sourceIP = ip
			}
		}
	})
	return a.sourceIP
}

// datagrams is the SIP port for UDP. It listens on all addresses of the machine.
type datagrams struct {
	net.PacketConn
	addressed *ipv4.PacketConn // nil: the kernel chooses the source of each datagram
	source    netip.Addr
}

func newDatagrams(conn net.PacketConn, source netip.Addr) datagrams {
	d := datagrams{PacketConn: conn, source: source}
	if udp, ok := conn.(*net.UDPConn); ok && !source.IsUnspecified() {
		if addressed := ipv4.NewPacketConn(udp); addressed.SetControlMessage(ipv4.FlagDst, true) == nil {
			d.addressed = addressed
		}
	}
	return d
}

func (d datagrams) read(buffer []byte) (n int, from link, err error) {
	var sender net.Addr
	var control *ipv4.ControlMessage
	if d.addressed == nil {
		n, sender, err = d.ReadFrom(buffer)
	} else {
		n, control, sender, err = d.addressed.ReadFrom(buffer)
	}
	if err != nil {
		return 0, from, err
	}
	if control != nil {
		from.local, _ = netip.AddrFromSlice(control.Dst.To4())
	}
	from.hop = hop{transport: overUDP, address: addressOf(sender)}
	return n, from, nil
}

// write responds from the address at which the request has arrived, because a NAT passes no other.
func (d datagrams) write(data []byte, to link) (err error) {
	address := net.UDPAddrFromAddrPort(to.address)
	if d.addressed == nil {
		_, err = d.WriteTo(data, address)
	} else {
		_, err = d.addressed.WriteTo(data, &ipv4.ControlMessage{Src: cmp.Or(to.local, d.source).AsSlice()}, address)
	}
	return err
}

func addressOf(remote net.Addr) netip.AddrPort {
	address := remote.(interface{ AddrPort() netip.AddrPort }).AddrPort()
	return netip.AddrPortFrom(address.Addr().Unmap(), address.Port())
}

// machineResolver resolves names as a machine does. Only the system has SRV records.
type machineResolver struct{ machine.Machine }

func (r machineResolver) LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error) {
	if _, system := r.Machine.(machine.System); !system {
		return "", nil, errors.ErrUnsupported
	}
	return net.DefaultResolver.LookupSRV(ctx, service, proto, name)
}
