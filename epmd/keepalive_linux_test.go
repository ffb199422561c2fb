package epmd

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func withSocket(t *testing.T, conn net.Conn, use func(fd int) error) {
	t.Helper()
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		t.Fatalf("the connection is a %T", conn)
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var failure error
	err = raw.Control(func(fd uintptr) { failure = use(int(fd)) })
	if err != nil || failure != nil {
		t.Fatal(errors.Join(err, failure))
	}
}

// silenceLimitOf is how long the kernel keeps a connection that does not respond, or 0 if it never checks.
func silenceLimitOf(t *testing.T, conn net.Conn) (limit time.Duration) {
	t.Helper()
	withSocket(t, conn, func(fd int) error {
		on, err1 := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE)
		idle, err2 := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
		interval, err3 := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL)
		count, err4 := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT)
		limit = time.Duration(on*(idle+interval*count)) * time.Second
		return errors.Join(err1, err2, err3, err4)
	})
	return limit
}

// acceptedEnd is EPMD's end of the registration of f1.
func acceptedEnd(s *serving) net.Conn {
	s.names.mu.Lock()
	defer s.names.mu.Unlock()
	return s.names.active["f1"].conn
}

func TestBothEndsOfARegistrationNoticeSilence(t *testing.T) {
	t.Parallel()
	s := serve(t, 0, ServerOptions{})
	held, err := s.client().Register(t.Context(), Registration{Name: "f1"})
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	accepted := acceptedEnd(s)
	for end, conn := range map[string]net.Conn{"the node": held.conn, "EPMD": accepted} {
		wait.For(t, end+" gives up in time for a new registration within a minute", func() bool {
			limit := silenceLimitOf(t, conn)
			return limit > 5*time.Second && limit+2*keeperPause < time.Minute
		})
	}
}
