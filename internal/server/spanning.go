package server

import (
	"context"
	"strings"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

// spanning are the options of FJ_ROOM_ROUTING=spanning. Trunks prefer the network of the links.
func (s *server) spanning(ctx context.Context) *cluster.Spanning {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, host, _ := strings.Cut(s.name(), "@")
	own, _ := machine.From(ctx).LookupNetIP(ctx, "ip", host) // without any, the address for clients is left
	s.forwardTURN(own)
	f := s.frontend
	return &cluster.Spanning{
		Relay: f.media.NewRelay(own...), PeerHost: balancer(s.cfg), Webhooks: s.delivery.SpanningWebhooks(), Hosted: f.count,
		TokenKeys: diagnostics.TokenKeyMarks(s.cfg, s.keys.Derived()),
	}
}

// balancer is the address that leads a client past this node once it drains, or "". The name of
// the cluster preset may be only DNS records, and a refused browser would return to this node.
func balancer(cfg config.Config) string {
	if len(cfg.Dist.Servers) > 0 && cfg.PeerHost == cfg.Host {
		return ""
	}
	return cfg.PeerHost
}

// maxRTO is short where rooms span, since calls stay apart after a split until the links go on.
// Without a route Linux gives up after 15 attempts, which have to last as long as the ticks allow.
func maxRTO(cfg config.Config) time.Duration {
	if cfg.RoomRouting == config.RoutingSpanning {
		return max(time.Second, cfg.Dist.NetTickTime/12)
	}
	return 0
}
