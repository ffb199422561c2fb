package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// readPortable reads single datagrams until the socket is closed: those to the private address, if it is given.
func (s *Socket) readPortable(ctx context.Context, private *localAddr) error {
	for {
		p := s.pool.Get()
		n, from, err := s.portOf(private).portable.ReadFromUDPAddrPort(p.Buffer())
		if err != nil {
			p.Release()
			if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return nil
			}
			continue // an ICMP error of some client's address
		}
		p.SetSize(n)
		p.Arrival = s.Now()
		s.demuxDatagram(p, turn.Flow{Addr: netip.AddrPortFrom(from.Addr().Unmap(), from.Port())}, via{localAddr: private})
	}
}

func (s *Socket) demuxDatagram(p *rtp.Packet, f turn.Flow, v via) {
	defer s.tasks.Recover("datagram")
	s.demux(p, f, v)
}
