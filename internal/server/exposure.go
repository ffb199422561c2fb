package server

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/node"
)

// Refusal says why a server must not start with these settings. The error is a config.Problems.
func Refusal(ctx context.Context, cfg config.Config) error {
	problems := cfg.Refusals()
	if cookie := cfg.CookieRefusal(); cookie != nil && isReachable(ctx, cfg.Dist) {
		problems = slices.Concat(problems, cookie)
	}

	if len(problems) == 0 {
		return nil
	}
	return problems
}

// isReachable reports whether other machines can reach the distribution port.
func isReachable(ctx context.Context, d config.Dist) bool {
	_, host, _ := strings.Cut(d.NodeName, "@")
	_, err := netip.ParseAddr(host)
	if d.NamedByAddress() && err != nil && d.ListenIP == "" { // DNS has yet to give the node its address
		return true
	}
	return !node.Options{Name: d.NodeName, ListenIP: d.ListenIP}.OnLoopback(ctx)
}

// distAllow says which nodes may connect.
func distAllow(cfg config.Config, log *slog.Logger) func(string, netip.Addr) bool {
	d := cfg.Dist
	permits := d.Allow.Permits()
	hasPublicCookie := d.Cookie.IsExample() || d.OldCookie.IsExample()
	if !cfg.Trial() || !hasPublicCookie {
		return permits
	}

	refusals := logx.NewRepeats(log)
	return func(name string, addr netip.Addr) bool {
		addr = addr.Unmap()
		if addressrule.IsPublic(addr) && !machine.HasAddress(machine.System{}, addr) {
			refusals.Log(slog.LevelError, "public address", "Refusing a node at a public address, because anyone knows this trial's cookie: "+
				"set FJ_SERVER_API_TOKEN and FJ_DIST_COOKIE to secrets of your own, the same on all nodes", "address", addr)
			return false
		}
		return permits(name, addr)
	}
}
