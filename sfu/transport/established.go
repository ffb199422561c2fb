package transport

import (
	"maps"
	"net/netip"

	"github.com/fjord-media/fjord/sfu/internal/channeldata"
)

// established finds the route of a UDP datagram with SRTP or SRTCP, and removes its TURN header.
// It lets a reader look up many datagrams under one lock. If the route is nil, the datagram is
// unchanged and goes to demux. s.mu is held.
func (s *Socket) established(from netip.AddrPort, datagram []byte) (*Route, []byte) {
	if isMedia(datagram) {
		if r := s.direct[from]; r != nil && r.proven() {
			return r, datagram
		}
	} else if channel, data, ok := channeldata.Parse(datagram); ok && isMedia(data) {
		if r := s.relayed[from]; r != nil && r.channel() == channel {
			return r, data
		}
	}
	return nil, datagram
}

// establish lists the TURN route over which a session has sent authentic media.
func (s *Socket) establish(r *Route) {
	if r.relay == nil || r.stream != nil || r.listed.Load() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.listed.Store(true); r.relay.Alive() {
		s.relayed[r.addr] = r
	}
}

// forgetRelayed removes the routes of the allocations that have ended.
func (s *Socket) forgetRelayed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.relayed, func(_ netip.AddrPort, r *Route) bool { return !r.relay.Alive() })
}
