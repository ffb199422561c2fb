package transport

import (
	"net"
	"net/netip"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// The client finishes its checks before its answer arrives, and sends no further one.
func TestChecksSucceedWhileTheAnswerIsOverdue(t *testing.T) {
	for _, kind := range []string{"direct", "TURN over UDP"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			ip := netip.MustParseAddr("127.0.0.1")
			s, h := listen(t, Options{ListenIP: ip, AdvertiseIP: ip}), &echo{ready: make(chan struct{})}
			c, err := s.NewSession("x", h)
			if err != nil {
				t.Fatal(err)
			}
			cert, print, err := newCertificate()
			if err != nil {
				t.Fatal(err)
			}
			local, err := c.Propose(nil)
			if err != nil {
				t.Fatal(err)
			}
			conn, server := newWire(t, dialWire(t, s, kind)), net.UDPAddrFromAddrPort(s.Candidate())
			nominate(t, conn, server, local)
			if c.Route() != nil {
				t.Error("the session has a route before the answer")
			}
			if err := c.Accept(local, Remote{Fragment: "frag", Password: "password", Fingerprint: print}); err != nil {
				t.Fatal(err)
			}
			handshakeWire(t, conn, server, cert)
			wait.Receive(t, "the end of the handshake", h.ready)
		})
	}
}
