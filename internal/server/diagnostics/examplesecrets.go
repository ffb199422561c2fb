package diagnostics

import (
	"context"
	"errors"
	"net/netip"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/node"
)

func publicSecretProblems(_ context.Context, s *Reporter) []overview.Problem {
	return PublicSecrets(s.in.Config)
}

// PublicSecrets warns of the public secrets with which a server starts, because its operator has asked for them.
// They are only warnings, because the guides to migrating and rotating wait for a check that passes.
func PublicSecrets(cfg config.Config) (list []overview.Problem) {
	warn := func(setting, text, fix string) {
		list = append(list, overview.Problem{Severity: overview.SeverityWarning, Kind: overview.KindExampleSecret, Setting: setting, Text: text, Fix: fix})
	}

	if cfg.Trial() {
		isBehindProxy := cfg.HTTPS == config.HTTPSProxy
		if !cfg.IP.IsLoopback() || isBehindProxy {
			warn("FJ_SERVER_API_TOKEN", "This server is a trial: its API token is `development`, so every machine of its network can control every room.",
				"Before real users join, set FJ_SERVER_API_TOKEN to the output of `openssl rand -hex 32`, and restart.")
		}
		return list
	}

	for _, e := range cfg.ExampleSecrets() {
		consequence := " " + string(e.Flaw) + ", so anyone can " + e.Allows + "."
		if e.Flaw == config.FlawShort {
			consequence = " " + string(e.Flaw) + ", so whoever guesses it can " + e.Allows + "."
		}

		switch {
		case e.Old:
			warn(e.Variable, e.Variable+"_OLD"+consequence, "Finish the rotation, unset it, and restart.")
		case e.Tolerated:
			warn(e.Variable, e.Variable+consequence, "When no node needs it, set it to "+e.Replacement+", the same on all nodes, and restart.")
		}
	}
	if cfg.Dist.OpenGossip() {
		warn("FJ_DIST_GOSSIP_SECRET", "FJ_DIST_GOSSIP_SECRET is empty, so whoever can send packets to this node can join without the cookie.",
			"Set it to the output of `openssl rand -hex 32`, the same on all nodes, and restart.")
	}
	return list
}

// CookieRefuses reports whether this node refuses nodes at an address, because its cookie is too weak.
func CookieRefuses(cfg config.Config, addr netip.Addr) bool {
	addr = addr.Unmap()
	return addressrule.IsPublic(addr) && cfg.KeepsCookiePrivate() && !machine.HasAddress(machine.System{}, addr)
}

// ownRefusal is the reason for which this node has not dialled another, or "" if it has.
func ownRefusal(cfg config.Config, err error) string {
	refused, ok := errors.AsType[*node.NameRefusedError](err)
	switch {
	case !ok || !refused.Addr.IsValid():
		return ""
	case CookieRefuses(cfg, refused.Addr):
		return overview.WeakCookie
	}
	return overview.NotAllowed
}
