//go:build linux

package transport

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"golang.org/x/sys/unix"
)

// receiver is a UDP socket of this test, and the route of a media socket to it.
func receiver(t *testing.T) (*Socket, *Route, *net.UDPConn) {
	t.Helper()
	s := listen(t, Options{Segmentation: SegmentationOn})
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	to := conn.LocalAddr().(*net.UDPAddr).AddrPort()
	return s, newRoute(s, netip.AddrPortFrom(to.Addr().Unmap(), to.Port()), via{}), conn
}

// sendBurst sends packets of one size and returns how many messages they were, after all
// have come in order.
func sendBurst(t *testing.T, r *Route, conn *net.UDPConn, count int) (messages int) {
	t.Helper()
	b := NewBatch(true)
	b.Aim(r)
	for i := range count {
		buffer, _ := b.Open(500)
		b.Add(append(buffer, bytes.Repeat([]byte{byte(i)}, 500)...))
	}
	messages = len(b.trains)
	b.Release()
	in := make([]byte, 2000)
	_ = conn.SetReadDeadline(time.Now().Add(wait.Timeout))
	for i := range count {
		if n, err := conn.Read(in); err != nil || n != 500 || in[0] != byte(i) {
			t.Fatalf("packet %d: %d bytes of %d, %v", i, n, in[0], err)
		}
	}
	return messages
}

// TestRefusedTrains: where the kernel refuses to cut messages, as without checksums, all
// packets leave one by one, and the route is not tried again for a while.
func TestRefusedTrains(t *testing.T) {
	s, r, conn := receiver(t)
	if n := sendBurst(t, r, conn, 10); n != 1 {
		t.Errorf("%d messages for a burst", n)
	}
	if err := s.raw.Control(func(fd uintptr) {
		if err := unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_NO_CHECK, 1); err != nil {
			t.Error(err)
		}
	}); err != nil {
		t.Fatal(err)
	}
	sendBurst(t, r, conn, 10)
	if n := sendBurst(t, r, conn, 10); n != 10 {
		t.Errorf("%d messages after a refusal", n)
	}
	if until := r.singly.Load(); until < s.Now() || until > s.Now()+singlyFor {
		t.Errorf("singly until %d, now %d", until, s.Now())
	}
}

// TestUnsentIsCounted: a message that cannot be sent is lost and counted, and those
// behind it arrive.
func TestUnsentIsCounted(t *testing.T) {
	s, r, conn := receiver(t)
	nowhere := newRoute(s, netip.MustParseAddrPort("127.0.0.1:0"), via{}) // no such port
	b := NewBatch(true)
	for _, to := range []*Route{nowhere, r, nowhere, r} {
		b.Aim(to)
		for range 2 {
			buffer, _ := b.Open(100)
			b.Add(append(buffer, make([]byte, 100)...))
		}
	}
	before := s.options.Tally.Sum().Unsent
	b.Release()
	in := make([]byte, 200)
	for i := range 4 {
		_ = conn.SetReadDeadline(time.Now().Add(wait.Timeout))
		if _, err := conn.Read(in); err != nil {
			t.Fatalf("packet %d: %v", i, err)
		}
	}
	if n := s.options.Tally.Sum().Unsent - before; n != 4 {
		t.Errorf("%d packets counted as unsent", n)
	}
	_ = conn.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
	if _, err := conn.Read(in); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a packet came twice", err)
	}
}

// TestRefusals: which answers of the kernel are about trains.
func TestRefusals(t *testing.T) {
	for err, want := range map[error]bool{
		syscall.EINVAL: true, syscall.EMSGSIZE: true, syscall.EIO: true, syscall.EPERM: false, syscall.ENOBUFS: false, syscall.ENETUNREACH: false,
	} {
		if refusesTrains(err) != want {
			t.Errorf("%v: %v", err, !want)
		}
	}
}

// TestSockaddr: the kernel's form of an address says what the address does, on sockets of
// both families.
func TestSockaddr(t *testing.T) {
	for _, text := range []string{"192.0.2.1:50000", "[2001:db8::1]:3478", "[fe80::1%2]:1", "127.0.0.1:65535"} {
		a := netip.MustParseAddrPort(text)
		for _, six := range []bool{true, false} {
			n := newSockaddr(a, six)
			if !six && a.Addr().Is6() {
				if n.size != 0 {
					t.Errorf("%s on a socket of IPv4", text)
				}
				continue
			}
			if got := n.raw.AddrPort(); got != a || n.size == 0 {
				t.Errorf("%s became %s", text, got)
			}
		}
	}
	if n := scopeOf("lo"); n != 1 {
		t.Errorf("the loopback interface is number %d", n)
	}
}
