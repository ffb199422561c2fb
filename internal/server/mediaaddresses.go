package server

import (
	"context"
	"net/netip"
	"slices"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/server/domain"
	"github.com/fjord-media/fjord/sfu/transport"
)

func lookupRecords(ctx context.Context, name string) ([]netip.Addr, error) {
	addrs, _, err := cluster.SystemResolver().Lookup(ctx, name)
	return addrs, err
}

// resolveMedia completes the configuration with the preferred media address.
func (s *server) resolveMedia(ctx context.Context) {
	if s.cfg.WebRTC.Used {
		s.mediaAddresses = domain.ResolveMedia(ctx, s.cfg, lookupRecords, s.log.Slog("domain"))
		s.cfg.WebRTC.TurnIP = s.mediaAddresses.Advertised()[0]
		if s.cfg.SIPIP == "" && slices.Contains(s.cfg.ComponentsUsed, room.ComponentSIP) {
			advertised := s.mediaAddresses.Advertised()
			s.cfg.SIPIP = advertised[max(0, slices.IndexFunc(advertised, netip.Addr.Is4))].String()
		}
	}
}

func segmentationOf(w config.WebRTC) transport.Segmentation {
	switch {
	case w.SegmentationOn:
		return transport.SegmentationOn
	case w.SegmentationOff:
		return transport.SegmentationOff
	}
	return transport.SegmentationAuto
}

// forwardTURN serves clients whose turns: URL leads to another node than their media node. own are
// the addresses of the node name.
func (s *server) forwardTURN(own []netip.Addr) {
	w, bound, port := s.cfg.WebRTC, s.cfg.IP, s.cfg.Port
	if w.TurnTLSPort != 0 {
		bound, port = w.TurnListenIP, w.TurnTLSPort
	} else if w.TurnSharedPort == 0 {
		return
	}
	var direct netip.AddrPort
	switch {
	case bound.IsUnspecified() && len(own) > 0:
		direct = netip.AddrPortFrom(own[0].Unmap(), uint16(port))
	case bound.IsGlobalUnicast() || slices.ContainsFunc(own, netip.Addr.IsLoopback):
		direct = netip.AddrPortFrom(bound, uint16(port))
	}
	if err := s.frontend.media.ForwardTURN(string(s.cfg.SecretKeyBase), direct); err != nil {
		s.log.Slog("sfu").Warn("cannot forward TURN over TLS between nodes", "error", err)
	}
}
