package turn

import (
	"net/netip"
	"testing"

	"github.com/pion/stun/v4"
)

func TestPeerMovesOnlyWithoutAllocations(t *testing.T) {
	s := NewServer(peerAddr)
	c := newClient(t, s, "peer")
	moved := netip.AddrPortFrom(netip.MustParseAddr("192.0.2.2"), peerAddr.Port())
	c.ask(now, stun.MethodAllocate, udp())
	c.ask(now, stun.MethodCreatePermission, peer(peerAddr))
	if s.MovePeer(moved.Addr()) {
		t.Error("moved during a call")
	}
	sendData(t, s, true)
	if s.Gone(flow); !s.MovePeer(moved.Addr()) {
		t.Error("not moved after the call")
	}
	c.ask(now, stun.MethodAllocate, udp())
	for addr, want := range map[netip.AddrPort]stun.ErrorCode{moved: 0, peerAddr: stun.CodeForbidden} {
		if got := codeOf(c.ask(now, stun.MethodCreatePermission, peer(addr))); got != want {
			t.Errorf("permission for %v: %d, want %d", addr, got, want)
		}
	}
}
