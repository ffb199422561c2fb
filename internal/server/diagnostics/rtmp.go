package diagnostics

import (
	"cmp"
	"net/url"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/config"
)

// RTMPURL is where encoders publish, or "" if RTMP is off.
func RTMPURL(cfg config.Config) string {
	if cfg.RTMPURL != "" || cfg.RTMPPort == 0 {
		return cfg.RTMPURL
	}
	return "rtmp://" + joined(ipscope.HostOf(cmp.Or(cfg.PeerHost, cfg.Host)), cfg.RTMPPort) + "/live"
}

func rtmpPorts(cfg config.Config) []httpapi.Port {
	if cfg.RTMPPort == 0 {
		return nil
	}
	p := httpapi.Port{
		Name: "rtmp", For: httpapi.ForClients, Protocol: "tcp", Port: cfg.RTMPPort, Listens: cfg.RTMPIP().String(),
		Variables: httpapi.PortVariables{Port: "FJ_RTMP_PORT", Listens: "FJ_IP", Reached: "FJ_RTMP_URL"},
	}
	if u, err := url.Parse(RTMPURL(cfg)); err == nil && toldHost(u.Host) != "" {
		if p.Reached = u.Host; u.Port() == "" {
			p.Reached = joined(u.Hostname(), map[string]int{"rtmp": 1935, "rtmps": 443}[u.Scheme])
		}
	}
	return []httpapi.Port{p}
}
