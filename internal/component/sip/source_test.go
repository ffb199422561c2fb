package sip

import (
	"net/netip"
	"testing"
	"time"
)

// TestSource: a phone behind a NAT is heard, and other senders are not.
func TestSource(t *testing.T) {
	given, router, other := netip.MustParseAddrPort("10.0.0.5:4000"), netip.MustParseAddrPort("192.0.2.1:7"), netip.MustParseAddrPort("192.0.2.2:7")
	s, now := source{given: given}, time.Now()
	for i := range uint16(20) {
		if s.accepts(other, 7*i, now) {
			t.Fatal("a sender with numbers in no order")
		}
		s.accepts(router, 65530+2*i, now)
		if got := s.accepts(router, 65531+2*i, now); got {
			t.Fatal("while another address sends as well, neither is sure")
		}
	}
	for i := range uint16(20) {
		if got := s.accepts(router, 65530+i, now); got != (i >= enoughInOrder-1) {
			t.Fatalf("packet %d: %v", i, got)
		}
	}
	for i := range uint16(20) {
		if s.accepts(other, i, now.Add(time.Minute)) {
			t.Fatal("another host during the call")
		}
	}
	rebound := netip.AddrPortFrom(router.Addr(), 8)
	if s.accepts(rebound, 1, now) || !s.accepts(rebound, 2, now.Add(time.Second)) || s.destination() != rebound {
		t.Fatal("a new port of the NAT counts once the old one is silent")
	}
	if now = now.Add(time.Second); !s.accepts(given, 1, now) || s.accepts(rebound, 2, now) {
		t.Fatal("the address that was given counts, whenever it sends")
	}
}

func TestOtherPortOfThePhonesHost(t *testing.T) {
	given, other := netip.MustParseAddrPort("192.0.2.1:4000"), netip.MustParseAddrPort("192.0.2.1:5000")
	s := source{given: given}
	if s.accepts(other, 0, time.Now()); len(s.destinations()) != 2 {
		t.Errorf("sends to %v", s.destinations())
	}
	if s.accepts(given, 0, time.Now()); len(s.destinations()) != 1 || s.destination() != given {
		t.Errorf("sends to %v", s.destinations())
	}
}

// TestSourceMoves: packets from the previous address do not pull the audio back there.
func TestSourceMoves(t *testing.T) {
	old := netip.MustParseAddrPort("192.0.2.1:4000")
	for _, address := range []string{"192.0.2.1:5000", "192.0.2.2:4000"} {
		moved, s, now := netip.MustParseAddrPort(address), source{given: old}, time.Now()
		s.accepts(old, 0, now)
		s.expect(moved)
		for i := range uint16(10) {
			if s.accepts(old, i, now); s.destination() != moved {
				t.Fatalf("sends to %s, want %s", s.destination(), moved)
			}
		}
		if !s.accepts(moved, 1, now) || s.accepts(old, 11, now) {
			t.Errorf("%s does not replace the old source", moved)
		}
	}
}

func TestAnotherHostSendsForAPublicAddress(t *testing.T) {
	for given, want := range map[string]int{"192.0.2.1:4000": 2, "10.0.0.5:4000": 1} {
		s := source{given: netip.MustParseAddrPort(given)}
		for i := range uint16(enoughInOrder) {
			s.accepts(netip.MustParseAddrPort("192.0.2.2:4000"), i, time.Now())
		}
		if len(s.destinations()) != want || s.destination() == s.given {
			t.Errorf("%s: sends to %v", given, s.destinations())
		}
	}
}
