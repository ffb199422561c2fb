//go:build linux

package transport

import (
	"encoding/binary"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxHomes bounds those that are kept; a host has fewer addresses.
const maxHomes = 1024

// localAddrs tells where the datagrams of a socket were sent to. One goroutine uses it.
type localAddrs struct {
	enabled bool // the socket is bound to all addresses, and the kernel tells
	known   map[netip.Addr]*localAddr
}

func newLocalAddrs(raw syscall.RawConn, bound netip.Addr) *localAddrs {
	return &localAddrs{known: map[netip.Addr]*localAddr{}, enabled: bound.IsUnspecified() && requestPacketInfo(raw) == nil}
}

// find is the home that a control message of the kernel tells of.
func (h *localAddrs) find(control []byte) *localAddr {
	addr, ok := addrOfControl(control)
	if !ok {
		return nil
	}
	at := h.known[addr]
	if at == nil {
		at = &localAddr{addr: addr, control: controlFor(addr, control)}
		if len(h.known) < maxHomes {
			h.known[addr] = at
		}
	}
	return at
}

// requestPacketInfo makes the kernel tell with each datagram where it was sent to
// (ip(7) IP_PKTINFO, RFC 3542 §6.2).
func requestPacketInfo(raw syscall.RawConn) error {
	var failed error
	err := raw.Control(func(fd uintptr) {
		var domain int
		if domain, failed = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_DOMAIN); failed != nil {
			return
		}
		if domain == unix.AF_INET6 { // this one tells of IPv4 too, mapped
			failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1)
		} else {
			failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_PKTINFO, 1)
		}
	})
	if err != nil {
		return err
	}
	return failed
}

// addrOfControl is the address in a control message.
func addrOfControl(control []byte) (netip.Addr, bool) {
	for len(control) > 0 {
		h, data, rest, err := unix.ParseOneSocketControlMessage(control)
		switch {
		case err != nil:
			return netip.Addr{}, false
		case h.Level == unix.IPPROTO_IPV6 && h.Type == unix.IPV6_PKTINFO && len(data) >= unix.SizeofInet6Pktinfo:
			return netip.AddrFrom16([16]byte(data)), true
		case h.Level == unix.IPPROTO_IP && h.Type == unix.IP_PKTINFO && len(data) >= unix.SizeofInet4Pktinfo:
			return netip.AddrFrom4([4]byte(data[4:])), true // ipi_spec_dst; of a broadcast it is ours, too
		}
		control = rest
	}
	return netip.Addr{}, false
}

// controlFor is the control message that makes an answer come from addr. The
// interface is left to the routes, but for an address that means nothing
// without it.
func controlFor(addr netip.Addr, got []byte) []byte {
	if addr.Is4() {
		return unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: addr.As4()})
	}
	info := &unix.Inet6Pktinfo{Addr: addr.As16()}
	if addr.IsLinkLocalUnicast() {
		messages, _ := unix.ParseSocketControlMessage(got) // addrOfControl has read them
		for _, m := range messages {
			if m.Header.Level == unix.IPPROTO_IPV6 && m.Header.Type == unix.IPV6_PKTINFO && len(m.Data) >= unix.SizeofInet6Pktinfo {
				info.Ifindex = binary.NativeEndian.Uint32(m.Data[16:])
			}
		}
	}
	return unix.PktInfo6(info)
}
