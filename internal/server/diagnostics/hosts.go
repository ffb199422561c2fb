package diagnostics

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/config"
)

// Addresses resolves host; an address stands for itself. There is at least one.
func Addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr}, nil
	}
	addrs, err := machine.From(ctx).LookupNetIP(ctx, "ip", host)
	if err != nil && ipscope.IsLoopbackHost(host) { // a minimal system has no /etc/hosts
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}, nil
	}
	if err != nil {
		return nil, err
	}
	if len(addrs) == 0 {
		return nil, fmt.Errorf("%s has no address", host)
	}
	for i, addr := range addrs {
		addrs[i] = addr.Unmap()
	}
	return addrs, nil
}

// OwnQueries are the DNS names among whose addresses this node's should be.
func OwnQueries(d config.Dist) (names []string) {
	if d.Uses(config.StrategyDNS) {
		names = append(names, d.Queries...)
	}
	if d.Uses(config.StrategyKubernetes) {
		names = append(names, d.Kubernetes.Query())
	}
	return names
}
