package server

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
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
	permits := cfg.Dist.Allow.Permits()
	if !cfg.KeepsCookiePrivate() {
		return permits
	}

	text := "Refusing a node at a public address, because FJ_DIST_COOKIE " + string(config.FlawShort) +
		": set it to the output of `openssl rand -hex 32`, the same on all nodes, or use TLS that verifies certificates"
	if cfg.Trial() {
		text = "Refusing a node at a public address, because anyone can know or guess this trial's cookie: " +
			"set FJ_SERVER_API_TOKEN and FJ_DIST_COOKIE to the output of `openssl rand -hex 32`, the same on all nodes"
	}

	refusals := logx.NewRepeats(log)
	return func(name string, addr netip.Addr) bool {
		addr = addr.Unmap()
		if diagnostics.CookieRefuses(cfg, addr) {
			refusals.Log(slog.LevelError, "public address", text, "address", addr)
			return false
		}
		return permits(name, addr)
	}
}
