package config

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/ipscope"
)

// follow takes the media address from a host at which clients reach the server. It resolves no name, so
// that no command depends on a name server.
func (w *WebRTC) follow(host string) {
	addr, isIP := parseIP(host)
	w.TurnIP = addr.Unmap()
	if !isIP {
		w.TurnName = host
	}
}

// finishMedia sends media to where clients send their requests, and opens the port to them. It follows finishListen.
func finishMedia(r *reader) {
	c, w := &r.c, &r.c.WebRTC
	if !w.Used || r.set("FJ_DOMAIN") {
		return
	}

	host := strings.ToLower(ipscope.HostOf(c.Host))
	if !r.set("FJ_WEBRTC_TURN_IP") && !ipscope.IsLoopbackHost(host) {
		w.follow(host)
		c.derived["FJ_WEBRTC_TURN_IP"] = "FJ_HOST"
	}

	isLocal := c.IP.IsLoopback() && !slices.ContainsFunc(w.Hosts(), func(host string) bool { return !ipscope.IsLoopbackHost(host) })
	if !r.set("FJ_WEBRTC_TURN_LISTEN_IP") && !isLocal {
		w.TurnListenIP = netip.IPv4Unspecified()
	}
}

// Hosts are the addresses and names that are advertised for media.
func (w WebRTC) Hosts() []string {
	switch {
	case !w.Used:
		return nil
	case w.TurnName != "":
		return []string{w.TurnName}
	case w.TurnHosts != "":
		return strings.Split(w.TurnHosts, ",")
	}
	return []string{w.TurnIP.String()}
}
