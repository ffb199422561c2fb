package diagnostics

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/config"
)

// anyPort is the range of a port that the operating system chooses.
const anyPort = "any"

// ConfiguredPorts are those that a server with this configuration opens.
func ConfiguredPorts(cfg config.Config) []httpapi.Port {
	list := []httpapi.Port{{
		Name: "api", For: httpapi.ForClients, Protocol: "tcp", Port: cfg.Port, TLS: cfg.TLS(), Reached: toldHost(cfg.Host),
		Listens: cfg.IP.String(), Variables: httpapi.PortVariables{Port: "FJ_PORT", Listens: "FJ_IP", Reached: "FJ_HOST"},
	}}
	list = append(list, mediaPorts(cfg.WebRTC, cfg.Domain)...)
	if cfg.WebRTC.TurnSharedTCPPort != 0 {
		shared := list[0]
		udp := list[1]
		shared.Name = "media_tcp"
		shared.TLS = false
		shared.Reached = joined(ipscope.HostOf(udp.Reached), shared.Port)
		shared.Variables.Reached = udp.Variables.Reached
		list = append(list, shared)
	}
	if w := cfg.WebRTC; w.TurnSharedPort != 0 {
		shared := list[0]
		shared.Name, shared.Reached = "media_tls", joined(w.TurnSharedHost, w.TurnSharedPort)
		list = append(list, shared)
	}
	list = append(list, rtmpPorts(cfg)...)
	list = append(list, sipPorts(cfg)...)
	list = append(list, httpapi.Port{
		Name: "metrics", For: httpapi.ForPrometheus, Protocol: "tcp", Port: cfg.MetricsPort,
		Listens: cfg.MetricsIP.String(), Variables: httpapi.PortVariables{Port: "FJ_METRICS_PORT", Listens: "FJ_METRICS_IP"},
	})
	if cfg.Dist.Enabled {
		list = append(list, nodePorts(cfg.Dist)...)
	}
	spanning := cfg.Dist.Enabled && cfg.RoomRouting == config.RoutingSpanning
	for i, p := range list {
		list[i].AlsoForNodes = spanning && (p.Name == "media" || p.Name == "media_tls") // for trunks and forwarded TURN
		list[i].Open = !ipscope.IsLoopbackHost(p.Listens)
	}
	return list
}

// toldHost is FJ_HOST, or "" while it is no address that leads anywhere.
func toldHost(host string) string {
	if addr, err := netip.ParseAddr(ipscope.HostOf(host)); err == nil && addr.IsUnspecified() {
		return ""
	}
	return host
}

func mediaPorts(w config.WebRTC, domain string) []httpapi.Port {
	if !w.Used {
		return nil
	}
	host, _, _ := strings.Cut(cmp.Or(w.TurnHosts, domain), ",") // until a server has resolved it
	if w.TurnIP.IsValid() {
		host = w.TurnIP.String()
	}
	port := func(name, protocol, variable string, n int) httpapi.Port {
		return httpapi.Port{
			Name: name, For: httpapi.ForClients, Protocol: protocol, Port: n, Listens: w.TurnListenIP.String(), Reached: joined(host, n),
			Variables: httpapi.PortVariables{Port: variable, Listens: "FJ_WEBRTC_TURN_LISTEN_IP", Reached: "FJ_WEBRTC_TURN_IP"},
		}
	}
	udp := port("media", "udp", "FJ_WEBRTC_TURN_PORT_RANGE", w.TurnPortMin)
	if w.TurnPortMin != w.TurnPortMax || w.TurnPortMin == 0 {
		udp.Port, udp.Range = 0, fmt.Sprintf("%d-%d", w.TurnPortMin, w.TurnPortMax)
		udp.Reached = host
	}
	list := []httpapi.Port{udp}
	if w.TurnTCPPort != 0 {
		list = append(list, port("media_tcp", "tcp", "FJ_WEBRTC_TURN_TCP_PORT", w.TurnTCPPort))
	}
	if w.TurnTLSPort != 0 {
		secure := port("media_tls", "tcp", "FJ_WEBRTC_TURN_TLS_PORT", w.TurnTLSPort)
		secure.TLS = true
		list = append(list, secure)
	}
	return list
}

// sipPorts are open without a call only with dial-in.
func sipPorts(cfg config.Config) []httpapi.Port {
	if !cfg.SIP.DialIn {
		return nil
	}
	udp := httpapi.Port{
		Name: "sip", For: httpapi.ForClients, Protocol: "udp", Port: cfg.SIPPort, Listens: "0.0.0.0", Reached: joined(cfg.SIPIP, cfg.SIPPort),
		Variables: httpapi.PortVariables{Port: "FJ_SIP_PORT", Reached: "FJ_SIP_IP"},
	}
	tcp, audio := udp, udp
	tcp.Name, tcp.Protocol = "sip_tcp", "tcp"
	audio.Name, audio.Port, audio.Range, audio.Reached = "sip_audio", 0, fmt.Sprintf("%d-%d", cfg.SIP.FirstPort, cfg.SIP.LastPort), cfg.SIPIP
	audio.Variables.Port = "FJ_SIP_RTP_PORT_RANGE"
	if cfg.SIP.TLSPort == 0 {
		return []httpapi.Port{udp, tcp, audio}
	}
	secure := tcp
	secure.Name, secure.Port, secure.TLS, secure.Reached = "sip_tls", cfg.SIP.TLSPort, true, joined(cfg.SIPIP, cfg.SIP.TLSPort)
	secure.Variables.Port = "FJ_SIP_TLS_PORT"
	return []httpapi.Port{udp, tcp, secure, audio}
}

// nodePorts are those between nodes. Where they listen without a choice of the user
// depends on the node's name; see package node.
func nodePorts(d config.Dist) []httpapi.Port {
	_, host, _ := strings.Cut(d.NodeName, "@")
	listens := d.ListenIP
	if listens == "" && ipscope.IsLoopbackHost(host) {
		listens = "127.0.0.1"
	}
	var list []httpapi.Port
	if d.EPMD != config.EPMDOff {
		list = append(list, httpapi.Port{
			Name: "epmd", For: httpapi.ForNodes, Protocol: "tcp", Port: d.EPMDPort, Listens: cmp.Or(d.EPMDAddress, listens), Reached: joined(host, d.EPMDPort),
			Variables: httpapi.PortVariables{Port: "ERL_EPMD_PORT", Listens: "ERL_EPMD_ADDRESS", Reached: "FJ_DIST_NODE_NAME"},
		})
	}
	distribution := httpapi.Port{
		Name: "distribution", For: httpapi.ForNodes, Protocol: "tcp", Port: d.MinPort, Listens: listens, TLS: d.TLS.Used(), Reached: joined(host, d.MinPort),
		Variables: httpapi.PortVariables{Port: "FJ_DIST_MIN_PORT", Listens: "FJ_DIST_LISTEN_IP", Reached: "FJ_DIST_NODE_NAME"},
	}
	switch {
	case d.MinPort == 0:
		distribution.Range, distribution.Reached = anyPort, host
	case d.MinPort != d.MaxPort:
		distribution.Port, distribution.Range, distribution.Reached = 0, fmt.Sprintf("%d-%d", d.MinPort, d.MaxPort), host
	}
	list = append(list, distribution)
	if d.Uses(config.StrategyGossip) {
		list = append(list, httpapi.Port{
			Name: "gossip", For: httpapi.ForNodes, Protocol: "udp", Port: d.Gossip.Port, Listens: d.Gossip.ListenIP,
			Variables: httpapi.PortVariables{Port: "FJ_DIST_GOSSIP_PORT", Listens: "FJ_DIST_GOSSIP_IP"},
		})
	}
	return list
}

// joined is host:port.
func joined(host string, port int) string {
	return net.JoinHostPort(strings.Trim(host, "[]"), strconv.Itoa(port))
}
