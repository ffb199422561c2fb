package config

import (
	"slices"

	"github.com/fjord-media/fjord/internal/base/ipscope"
)

// Refusals are the settings with which a server must not start, because it would leak or lose something.
// Load does not fail for them: the other commands must still reach a server that runs with such settings.
func (c Config) Refusals() Problems { return c.refusals }

// refuseExampleSecrets lets a real server keep only the public secrets that a migration or a rotation needs.
func refuseExampleSecrets(r *reader) {
	if r.c.Trial() {
		return
	}
	for _, e := range r.c.exampleSecrets(r.set) {
		if e.Tolerated {
			continue
		}

		fix := "set it to " + e.Replacement + ", the same on all nodes"
		if e.Flaw != FlawExample && hasOldForm(e.Variable) {
			fix += ". If it is in use, keep the present value in " + e.Variable + oldSuffix + " during the rotation"
		}
		subject := "This "
		if e.Variable == "FJ_LIVEKIT_KEYS" && e.Flaw != FlawExample {
			subject = "One of its secrets "
		}
		r.refuse(r.nameOf(e.Variable), subject+string(e.Flaw)+", so anyone could "+e.Allows+".", "%s", fix)
	}
}

func hasOldForm(name string) bool {
	return slices.ContainsFunc(Variables(), func(v Variable) bool { return v.Name == name+oldSuffix })
}

// refuseOpenGossip exists because a node that dials any host that announces itself lets that host in without the cookie.
func refuseOpenGossip(r *reader) {
	const name = "FJ_DIST_GOSSIP_SECRET"
	if !r.c.Trial() && r.c.Dist.OpenGossip() && !r.set(name) {
		r.refuse(name, "GOSSIP has no secret, so whoever can send packets to this node could join without the cookie.",
			"set it to %s, the same on all nodes, or to an empty value for libcluster's plain packets", randomSecret)
	}
}

// OpenGossip reports whether unknown hosts can have this node dial them.
func (d Dist) OpenGossip() bool {
	return d.Enabled && d.Uses(StrategyGossip) && d.Gossip.Secret == "" && !d.TLS.Verified()
}

// refuseUnsharedKey exists because any node signs the links of a spanning room, and any other must accept them.
// Outside development mode, no key is derived from a token or a cookie that everyone has.
func refuseUnsharedKey(r *reader) {
	const name = "FJ_SECRET_KEY_BASE"
	c := r.c
	spans := c.Dist.Enabled && c.RoomRouting == RoutingSpanning
	derivesKey := c.Development || (!c.Trial() && !c.Dist.Cookie.IsDefaultCookie())
	if spans && !derivesKey && !r.set(name) {
		r.refuse(name, "Rooms span nodes, but the API token or the cookie is public, so the nodes would share no signing key and refuse each other's links.",
			"set it to %s, the same on all nodes", randomSecret)
	}
}

// refusePublicDevelopment exists because a proxy that adds no header makes its clients look local.
func refusePublicDevelopment(r *reader) {
	hosts := r.c.WebRTC.Hosts()
	i := slices.IndexFunc(hosts, ipscope.IsPublicHost)
	if r.c.Development && i >= 0 {
		r.refuse("FJ_SERVER_API_TOKEN", "The media address "+hosts[i]+" is public, and there is no API token.",
			"set FJ_SERVER_API_TOKEN to a secret of your own, and FJ_PORT to keep the port")
	}
}

// CookieRefusal is for a node that other machines reach, which depends on how its name resolves.
// It is empty if the node may start.
func (c Config) CookieRefusal() Problems {
	if c.Trial() || !c.Dist.Enabled || c.Dist.CookieSet {
		return nil
	}
	return Problems{{
		Variable: "FJ_DIST_COOKIE", Message: "The cookie is not set, so whoever reaches the distribution port could control every room.",
		Fix: "set it to " + randomSecret + ", the same on all nodes. While some still run without one, also set FJ_DIST_COOKIE_OLD=fishjam_cookie. " +
			"To join Fishjam or Jellyfish nodes that have no cookie, set FJ_DIST_COOKIE to fishjam_cookie or jellyfish_cookie",
	}}
}
