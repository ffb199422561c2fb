package diagnostics

import (
	"net/netip"
	"strings"

	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/base/publicurl"
	"github.com/fjord-media/fjord/internal/config"
)

// ReachWarnings say why clients on other machines would not get through, though the
// server is open to them: what they are told leads nowhere, or to themselves.
func ReachWarnings(cfg config.Config) (list []string) {
	host := ipscope.HostOf(cfg.Host)
	if addr, err := netip.ParseAddr(host); err == nil && addr.IsUnspecified() {
		list = append(list, "the server advertises "+cfg.Host+", which clients cannot connect to: set FJ_HOST to the host and port where they reach this one")
	}
	if !cfg.WebRTC.Used || ipscope.IsLoopbackHost(cfg.IP.String()) && ipscope.IsLoopbackHost(host) {
		return list
	}
	switch told, listens := cfg.WebRTC.TurnIP.Unmap(), cfg.WebRTC.TurnListenIP.Unmap(); {
	case told.IsLoopback():
		list = append(list, "clients on other machines will have no audio and no video, because the advertised media address is "+told.String()+
			": set "+mediaSetting(cfg)+" to the address where they reach this server")
	case listens.IsLoopback():
		list = append(list, "clients on other machines will have no audio and no video, because the media port is open on "+listens.String()+
			" only: set FJ_WEBRTC_TURN_LISTEN_IP to 0.0.0.0")
	}
	return list
}

// mediaSetting is the variable that decides the media address.
func mediaSetting(cfg config.Config) string {
	if cfg.IsSet("FJ_WEBRTC_TURN_IP") {
		return "FJ_WEBRTC_TURN_IP"
	}
	return "FJ_HOST"
}

// DashboardLine says where the dashboard is.
func DashboardLine(cfg config.Config) string {
	return "Dashboard: " + PublicURL(cfg, cfg.Host) + "/dashboard (it asks for FJ_SERVER_API_TOKEN)"
}

// URLPolicy says how the node builds its public URLs.
func URLPolicy(cfg config.Config) publicurl.Policy {
	return publicurl.Policy{HTTPS: cfg.PublicHTTPS, TLS: cfg.TLS(), Port: cfg.Port}
}

// PublicURL adds the scheme to an address of this node.
func PublicURL(cfg config.Config, host string) string {
	return URLPolicy(cfg).URL("", strings.TrimRight(host, "/"))
}
