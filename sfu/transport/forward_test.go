package transport

import (
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	pturn "github.com/pion/turn/v5"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestTURNOverTLSReachesTheMediaNodeThroughAnother(t *testing.T) {
	t.Parallel()
	testkit.NeedLoopbackRange(t)
	node := func() (*Socket, string) {
		s := listen(t, Options{TLSPort: freePort(t), TLS: testTLS(t)})
		at, _ := s.TLS()
		refusing := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.2"), at.Port())
		if err := s.Forward("secret", "", refusing, at.Port()); err != nil {
			t.Fatal(err)
		}
		return s, at.String()
	}
	media, _ := node()
	other, address := node()
	dial := func() net.PacketConn {
		conn, err := tls.Dial("tcp", address, trusting(other.options.TLS))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return pturn.NewSTUNConn(conn)
	}
	c, err := media.NewSession("x", &echo{ready: make(chan struct{})})
	if err != nil {
		t.Fatal(err)
	}
	local, err := c.Answer(Remote{Fragment: "frag", Password: "password", Fingerprint: media.print})
	if err != nil {
		t.Fatal(err)
	}
	who := media.Turn().AddUser("x"+media.UserSuffix(), time.Now())
	nominate(t, newWire(t, allocate(t, dial(), address, who)), net.UDPAddrFromAddrPort(media.Candidate()), local)
	if got := c.Route().Protocol(); got != "tls" {
		t.Errorf("the media node sees %s", got)
	}

	// No node has this user, so a second hop would never end.
	conn, reply := dial(), make([]byte, 1500)
	request := stun.MustBuild(stun.TransactionID, stun.NewType(stun.MethodAllocate, stun.ClassRequest), stun.NewUsername("left"+media.UserSuffix()))
	_ = conn.SetDeadline(time.Now().Add(wireLimit))
	_, _ = conn.WriteTo(request.Raw, nil)
	n, _, err := conn.ReadFrom(reply)
	if m := (&stun.Message{Raw: reply[:n]}); err != nil || m.Decode() != nil || m.Type.Class != stun.ClassErrorResponse {
		t.Errorf("a removed user gets %v, %v", m, err)
	}
}

func FuzzForwardRoute(f *testing.F) {
	socket := func(secret string, port uint16) *Socket {
		s := &Socket{local: &net.UDPAddr{}, options: Options{AdvertiseIP: netip.IPv6Loopback()}}
		if err := s.Forward(secret, "", netip.AddrPort{}, port); err != nil {
			f.Fatal(err)
		}
		f.Add("1:x" + s.UserSuffix())
		return s
	}
	socket("of another cluster", 1)
	own := socket("secret", 443).forwarder.Load()
	f.Add(routeMark)
	f.Fuzz(func(t *testing.T, username string) {
		if route := own.route(username); route != nil && !slices.Equal(route, []string{"[::1]:443"}) {
			t.Errorf("%q leads to %v", username, route)
		}
	})
}
