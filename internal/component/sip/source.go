package sip

import (
	"net/netip"
	"time"
)

const (
	// enoughInOrder is how many packets in a row show that an address is the phone's.
	enoughInOrder = 5
	// sourceIdle is how long a source must be silent before a related one replaces it.
	sourceIdle = 200 * time.Millisecond
)

// source tells the phone's packets from others. They come from the address in its SDP; or, because
// a phone behind a NAT does not know its own, from the first that sends several in order.
type source struct {
	given, found netip.AddrPort
	former       netip.AddrPort // found before given changed
	heard        time.Time

	candidate netip.AddrPort
	next      uint16 // sequence number
	inOrder   int
}

// expect follows the address of new SDP. A phone on hold may give none.
func (s *source) expect(given netip.AddrPort) {
	if given != s.given && !given.Addr().IsUnspecified() {
		*s = source{given: given, former: s.found}
	}
}

// match is higher the more of the given address another one has.
func (s *source) match(address netip.AddrPort) int {
	switch {
	case address == s.given:
		return 2
	case address.Addr() == s.given.Addr():
		return 1
	}
	return 0
}

func (s *source) accepts(from netip.AddrPort, number uint16, now time.Time) bool {
	related := s.match(from) > 0 || from.Addr() == s.found.Addr()
	switch {
	case from == s.found:
	case s.match(from) > s.match(s.found), related && (s.found == s.former || now.Sub(s.heard) > sourceIdle) && from != s.former:
		s.found = from
	case !s.found.IsValid(), s.found == s.former && now.Sub(s.heard) > sourceIdle:
		if from != s.candidate || number != s.next {
			s.candidate, s.inOrder = from, 0
		}
		s.next = number + 1
		if s.inOrder++; s.inOrder == enoughInOrder {
			s.found = from
		}
	}
	if from == s.found {
		s.heard = now
	}
	return from == s.found
}

// destination is where the phone's packets come from, because a NAT passes only those back (RFC 4961).
// Packets from before a move do not undo it, unless the new address is behind that same NAT.
func (s *source) destination() netip.AddrPort {
	if !s.found.IsValid() || s.found == s.former && (isPublic(s.given.Addr()) || !isPublic(s.found.Addr())) {
		return s.given
	}
	return s.found
}

// destinations adds the given address while another port of its host sends. That may be a NAT's
// mapping, but also an earlier call of a gateway that waits for this call's first packet.
// A public address gets the audio also while another host sends, because that host need not listen.
func (s *source) destinations() []netip.AddrPort {
	to := s.destination()
	if s.match(to) == 1 || s.match(to) == 0 && isPublic(s.given.Addr()) {
		return []netip.AddrPort{to, s.given}
	}
	return []netip.AddrPort{to}
}

func isPublic(ip netip.Addr) bool { return ip.IsGlobalUnicast() && !ip.IsPrivate() }
