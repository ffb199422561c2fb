package rawio

import (
	"encoding/binary"
	"net/netip"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Message is a datagram for SendMany and ReceiveMany, the kernel's struct mmsghdr. The
// memory that its header points to must stay where it is, on the heap.
type Message struct {
	Header unix.Msghdr
	Size   uint32 // bytes that were sent or received
}

// SendMany sends datagrams in order, as sendmmsg(2) does: it stops at one that fails,
// and gives its error when it is the first. It never waits for room: syscall.EAGAIN.
func SendMany(fd uintptr, m []Message) (int, error) { return many(unix.SYS_SENDMMSG, fd, m) }

// ReceiveMany reads the datagrams that are there, as recvmmsg(2) does; none:
// syscall.EAGAIN.
func ReceiveMany(fd uintptr, m []Message) (int, error) { return many(unix.SYS_RECVMMSG, fd, m) }

func many(call, fd uintptr, m []Message) (int, error) {
	if len(m) == 0 {
		return 0, nil
	}
	for {
		n, errno := call6(call, fd, uintptr(unsafe.Pointer(&m[0])), uintptr(len(m)), unix.MSG_DONTWAIT)
		switch errno {
		case 0:
			return int(n), nil
		case syscall.EINTR:
		default:
			return 0, errno
		}
	}
}

// AppendSegment appends the control message that has the kernel cut what is sent into
// datagrams of so many bytes (udp(7) UDP_SEGMENT).
func AppendSegment(control []byte, size int) []byte {
	var message struct {
		unix.Cmsghdr
		data [8]byte
	}
	h := &message.Cmsghdr
	h.Level, h.Type = unix.IPPROTO_UDP, unix.UDP_SEGMENT
	h.SetLen(unix.CmsgLen(2))
	binary.NativeEndian.PutUint16(message.data[:], uint16(size))
	return append(control, unsafe.Slice((*byte)(unsafe.Pointer(&message)), unix.CmsgSpace(2))...)
}

// Sockaddr is an address as the kernel writes it: a struct sockaddr_in, or sockaddr_in6.
type Sockaddr [unix.SizeofSockaddrInet6]byte

// AddrPort reads it. IPv4 is never mapped, and the zone of a link-local address is the
// number of its interface.
func (a *Sockaddr) AddrPort() netip.AddrPort {
	port := binary.BigEndian.Uint16(a[2:])
	if binary.NativeEndian.Uint16(a[:]) == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(a[4:8])), port)
	}
	ip := netip.AddrFrom16([16]byte(a[8:24])).Unmap()
	if scope := binary.NativeEndian.Uint32(a[24:]); scope != 0 && ip.Is6() {
		ip = ip.WithZone(strconv.FormatUint(uint64(scope), 10))
	}
	return netip.AddrPortFrom(ip, port)
}
