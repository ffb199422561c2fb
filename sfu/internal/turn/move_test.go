package turn

import (
	"net/netip"
	"testing"

	"github.com/pion/stun/v4"
)

func TestPeerMovesForNewUsersOnly(t *testing.T) {
	s := NewServer(peerAddr)
	c := newClient(t, s, "peer")
	moved := netip.AddrPortFrom(netip.MustParseAddr("192.0.2.2"), peerAddr.Port())
	c.ask(now, stun.MethodAllocate, udp())
	c.ask(now, stun.MethodCreatePermission, peer(peerAddr))
	s.MovePeer(moved.Addr())
	sendData(t, s, true)
	c = newClient(t, s, "later")
	c.flow.Conn++
	c.ask(now, stun.MethodAllocate, udp())
	for addr, want := range map[netip.AddrPort]stun.ErrorCode{moved: 0, peerAddr: stun.CodeForbidden} {
		if got := codeOf(c.ask(now, stun.MethodCreatePermission, peer(addr))); got != want {
			t.Errorf("permission for %v: %d, want %d", addr, got, want)
		}
	}
}

func TestClientBehindALocalProxyGetsNoLoopbackAddress(t *testing.T) {
	public := netip.MustParseAddrPort("192.0.2.1:50000")
	for _, proxy := range []string{"127.0.0.1:4000", "[::1]:4000"} {
		c := newClient(t, NewServer(public), "peer")
		c.flow = Flow{Addr: netip.MustParseAddrPort(proxy), Conn: 1}
		for _, method := range []stun.Method{stun.MethodBinding, stun.MethodAllocate} {
			var mapped stun.XORMappedAddress
			if err := mapped.GetFrom(c.ask(now, method, udp())); err != nil || mapped.String() != "192.0.2.1:4000" {
				t.Errorf("%v from %s: %v, %v", method, proxy, mapped, err)
			}
		}
	}
}
