package config

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

func defaultWebRTC() WebRTC {
	loopback := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	return WebRTC{Used: true, TurnIP: loopback, TurnListenIP: loopback, TurnPortMin: 50000, TurnPortMax: 59999, MaxPlayoutDelay: 320 * time.Millisecond}
}

func webrtcVariables() []Variable {
	// The other variables are not even looked at when WebRTC is off.
	whenUsed := func(read func(*reader, value)) func(*reader, value) {
		return func(r *reader, v value) {
			if r.c.WebRTC.Used {
				read(r, v)
			}
		}
	}
	playout := span{time.Millisecond, 0, time.Second}
	return inGroup(GroupWebRTC, []Variable{
		{
			Name: "FJ_WEBRTC_USED", Type: "boolean", Default: "true", Boolean: true,
			Doc:  "Allow WebRTC peers. With `false`, the variables below are not read.",
			read: boolean("FJ_WEBRTC_USED", func(c *Config) *bool { return &c.WebRTC.Used }),
			show: func(c Config) string { return strconv.FormatBool(c.WebRTC.Used) },
		},
		{
			Name: "FJ_WEBRTC_TURN_IP", HasFile: true, Type: "IP addresses or host names", Default: "those of `FJ_DOMAIN`, else of `FJ_HOST`",
			Doc:  "Addresses that clients send media to, separated by commas or spaces, the public one first. Fjord follows the DNS records of a host name.",
			read: whenUsed(readTurnHosts),
			show: func(c Config) string { return cmp.Or(c.WebRTC.TurnHosts, c.WebRTC.TurnName, showAddr(c.WebRTC.TurnIP)) },
		},
		{
			Name: "FJ_WEBRTC_TURN_LISTEN_IP", Type: "IP address or host name", Default: "0.0.0.0; 127.0.0.1 if `FJ_IP` and the media address are loopback",
			Doc:  "Address to listen on for media; `0.0.0.0` is all. A host name is resolved once, at start, to an IPv4 address.",
			read: whenUsed(readTurnListen),
			show: func(c Config) string { return showAddr(c.WebRTC.TurnListenIP) },
		},
		{
			Name: "FJ_WEBRTC_TURN_PORT_RANGE", Type: "from-to", Default: "50000-59999",
			Doc:  "UDP ports for media. Each node takes one port of the range.",
			read: whenUsed(readTurnRange),
			show: func(c Config) string { return fmt.Sprintf("%d-%d", c.WebRTC.TurnPortMin, c.WebRTC.TurnPortMax) },
		},
		{
			Name: "FJ_WEBRTC_TURN_TCP_PORT", Type: "port", Default: "unset: the HTTPS port, if any",
			Doc:  "Separate TCP port for [media over plain TCP](ports.md#turn-over-tcp-and-tls).",
			read: whenUsed(port("FJ_WEBRTC_TURN_TCP_PORT", func(c *Config) *int { return &c.WebRTC.TurnTCPPort })),
			show: func(c Config) string { return showNumber(c.WebRTC.TurnTCPPort) },
		},
		{
			Name: "FJ_WEBRTC_TURN_TLS_PORT", Ancestor: noAncestor, Type: "port", Default: "unset: the HTTPS port, if any",
			Doc:  "Separate TCP port for media over TLS (TURNS), advertised instead of the HTTPS port.",
			read: whenUsed(port("FJ_WEBRTC_TURN_TLS_PORT", func(c *Config) *int { return &c.WebRTC.TurnTLSPort })),
			show: func(c Config) string { return showNumber(c.WebRTC.TurnTLSPort) },
		},
		{
			Name: "FJ_WEBRTC_TURN_TLS_CERT_PATH", Ancestor: noAncestor, Type: "path", Default: "`FJ_SSL_CERT_PATH`",
			Doc:  "PEM certificate chain of the TLS port.",
			read: whenUsed(text(func(c *Config) *string { return &c.WebRTC.TurnTLSCertPath })),
			show: func(c Config) string { return c.WebRTC.TurnTLSCertPath },
		},
		{
			Name: "FJ_WEBRTC_TURN_TLS_KEY_PATH", Ancestor: noAncestor, Type: "path", Default: "`FJ_SSL_KEY_PATH`",
			Doc:  "PEM private key of `FJ_WEBRTC_TURN_TLS_CERT_PATH`.",
			read: whenUsed(text(func(c *Config) *string { return &c.WebRTC.TurnTLSKeyPath })),
			show: func(c Config) string { return c.WebRTC.TurnTLSKeyPath },
		},
		{
			Name: "FJ_WEBRTC_TURN_TLS_ADVERTISE", Ancestor: noAncestor, Type: "boolean", Default: "unset: Fjord's client, WHIP and WHEP", Boolean: true,
			Doc:  "Advertise TURN over TLS to all clients (`true`) or to none (`false`). Fishjam's mobile SDKs fail when it is advertised to them.",
			read: whenUsed(boolean("FJ_WEBRTC_TURN_TLS_ADVERTISE", func(c *Config) *bool { return &c.WebRTC.TurnTLSAdvertise })),
			show: func(c Config) string {
				if !c.WebRTC.TurnTLSAdvertise && !c.WebRTC.TurnTLSHidden {
					return ""
				}
				return strconv.FormatBool(c.WebRTC.TurnTLSAdvertise)
			},
		},
		{
			Name: "FJ_WEBRTC_UDP_SEGMENTATION", Ancestor: noAncestor, Type: "boolean", Default: "unset: on, except on Linux 7.0.0 to 7.1.4", Boolean: true,
			Doc:  "Let the kernel split video frames into packets (UDP GSO), which saves CPU time. Set `false` if calls have [audio without video](../operate/troubleshooting.md#a-peer-has-audio-but-no-video).",
			read: whenUsed(boolean("FJ_WEBRTC_UDP_SEGMENTATION", func(c *Config) *bool { return &c.WebRTC.SegmentationOn })),
			show: func(c Config) string {
				if !c.WebRTC.SegmentationOn && !c.WebRTC.SegmentationOff {
					return ""
				}
				return strconv.FormatBool(c.WebRTC.SegmentationOn)
			},
		},
		{
			Name: "FJ_MAX_PLAYOUT_DELAY", Ancestor: noAncestor, Type: "milliseconds, or a time such as 0.4s", Default: "320",
			Doc:  "Under packet loss, viewers [delay a video](quality.md#playout-delay) by at most this, so that it freezes less. Clients that do not delay the audio too are asked for less. With 0, none is asked.",
			read: whenUsed(duration(playout, func(c *Config) *time.Duration { return &c.WebRTC.MaxPlayoutDelay })),
			show: func(c Config) string { return playout.show(c.WebRTC.MaxPlayoutDelay) },
		},
	})
}

func showAddr(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

func showNumber(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// readTurnHosts resolves no name, so that no command depends on a name server.
func readTurnHosts(r *reader, v value) {
	w, hosts := &r.c.WebRTC, strings.Fields(strings.ReplaceAll(v.text, ",", " "))
	refuse := func(text string) {
		r.problem(v.name, fmt.Sprintf("Bad FJ_WEBRTC_TURN_IP environment variable value. Expected valid ip address, got: %s\"", text),
			"set %s to IP addresses or fully qualified host names without ports, such as 192.0.2.1,2001:db8::1", v.name)
	}
	if len(hosts) == 0 {
		refuse(v.text)
	}
	w.TurnIP = netip.Addr{}
	for i, host := range hosts {
		if addr, ok := parseIP(strings.Trim(host, "[]")); ok {
			hosts[i], w.TurnIP = addr.String(), cmp.Or(w.TurnIP, addr)
		} else if name, err := asciiDomain(host); err == nil && strings.Contains(name, ".") && !endsInNumber(name) {
			hosts[i] = name
		} else {
			refuse(host)
		}
	}
	if len(hosts) > 1 || !w.TurnIP.IsValid() {
		w.TurnHosts = strings.Join(hosts, ",")
	}
}

func readTurnListen(r *reader, v value) {
	if addr, ok := parseIP(v.text); ok {
		r.c.WebRTC.TurnListenIP = addr
		return
	}
	addrs, err := r.sys.LookupIPv4(v.text)
	if err != nil || len(addrs) == 0 {
		r.problem(v.name, fmt.Sprintf("Couldn't resolve %s, reason: %s.", v.text, resolveReason(err)),
			"set %s to an address of this machine or to a host name that resolves to an IPv4 address", v.name)
		return
	}
	r.c.WebRTC.TurnListenIP = addrs[0].Unmap()
	r.note(slog.LevelInfo, v.name, fmt.Sprintf("Resolved %s as %s", v.text, r.c.WebRTC.TurnListenIP))
}

// resolveReason names a failure as Erlang's inet module does.
func resolveReason(err error) string {
	var dns *net.DNSError
	switch {
	case err == nil || errors.As(err, &dns) && dns.IsNotFound:
		return "nxdomain"
	case errors.As(err, &dns) && dns.IsTimeout:
		return "timeout"
	}
	return err.Error()
}

func readTurnRange(r *reader, v value) {
	low, high, found := strings.Cut(v.text, "-")
	from, okFrom := parsePort(low, 0)
	to, okTo := parsePort(high, 0)
	if !found || !okFrom || !okTo || from > to {
		r.problem(v.name, "Bad FJ_WEBRTC_TURN_PORT_RANGE environment variable value. Expected \"from-to\", where `from` and `to` are numbers "+
			"between 0 and 65535 and `from` is not bigger than `to`, got: "+v.text, "set %s to a range such as 50000-59999", v.name)
		return
	}
	r.c.WebRTC.TurnPortMin, r.c.WebRTC.TurnPortMax = from, to
}

// finishWebRTC clears what is not in effect.
func finishWebRTC(r *reader) {
	w := &r.c.WebRTC
	if !w.Used {
		*w = WebRTC{}
		return
	}
	w.TurnTLSHidden = r.set("FJ_WEBRTC_TURN_TLS_ADVERTISE") && !w.TurnTLSAdvertise
	w.SegmentationOff = r.set("FJ_WEBRTC_UDP_SEGMENTATION") && !w.SegmentationOn
	finishSharedTCP(r)
	if w.TurnTLSPort == 0 || sharesHTTPSPort(r) {
		w.TurnTLSPort = 0
		finishSharedTURN(r)
		return
	}
	finishTurnTLS(r)
}

// finishTurnTLS finds the certificate of the TLS port, and checks it unless it
// is that of HTTPS, which is checked there.
func finishTurnTLS(r *reader) {
	const certName, keyName = "FJ_WEBRTC_TURN_TLS_CERT_PATH", "FJ_WEBRTC_TURN_TLS_KEY_PATH"
	w := &r.c.WebRTC
	cert, certSet := r.seen[certName]
	key, keySet := r.seen[keyName]
	switch {
	case certSet && keySet:
		r.keyPair(cert, key)
	case certSet || keySet:
		r.problem(r.nameOf(certName), certName+" and "+keyName+" belong together.", "set both or neither")
	case !r.c.TLS() && !r.set("FJ_SSL_KEY_PATH"):
		r.problem("FJ_WEBRTC_TURN_TLS_PORT", "The TLS port needs a certificate.", "set "+certName+" and "+keyName+", or FJ_SSL_CERT_PATH and FJ_SSL_KEY_PATH")
	default:
		w.TurnTLSCertPath, w.TurnTLSKeyPath = r.c.SSLCertPath, r.c.SSLKeyPath
	}
	if w.TurnTLSPort == w.TurnTCPPort {
		r.problem(r.nameOf("FJ_WEBRTC_TURN_TLS_PORT"), "FJ_WEBRTC_TURN_TCP_PORT is the same port.", "set %s to another port", r.nameOf("FJ_WEBRTC_TURN_TLS_PORT"))
	}
}
