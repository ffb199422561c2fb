package config

import (
	"cmp"
	"log/slog"
	"net/url"
	"strconv"
	"strings"
)

// sharesHTTPSPort reports whether FJ_WEBRTC_TURN_TLS_PORT names the socket of HTTPS, which
// cannot be bound twice, and no certificate of its own.
func sharesHTTPSPort(r *reader) bool {
	c, w := r.c, r.c.WebRTC
	sameAddress := c.IP == w.TurnListenIP || c.IP.IsUnspecified() || w.TurnListenIP.IsUnspecified()
	return c.TLS() && w.TurnTLSPort == c.Port && sameAddress &&
		cmp.Or(w.TurnTLSCertPath, c.SSLCertPath) == c.SSLCertPath && cmp.Or(w.TurnTLSKeyPath, c.SSLKeyPath) == c.SSLKeyPath
}

// finishSharedTURN derives where clients reach TURN over TLS on the HTTPS port.
func finishSharedTURN(r *reader) {
	const advertise = "FJ_WEBRTC_TURN_TLS_ADVERTISE"
	w := &r.c.WebRTC
	if !r.c.TLS() {
		if w.TurnTLSAdvertise {
			r.problem(r.nameOf(advertise), "There is no TLS port to advertise.", "turn on HTTPS, or set FJ_WEBRTC_TURN_TLS_PORT too")
		}
		return
	}
	if w.TurnTLSHidden {
		return
	}
	host, port, obstacle := r.httpsAddress()
	switch {
	case obstacle == "":
		w.TurnSharedHost, w.TurnSharedPort = host, port
	case w.TurnTLSAdvertise:
		r.problem(r.nameOf(advertise), "TURN on the HTTPS port cannot be advertised: "+obstacle+".",
			"set FJ_HOST to the host and port where clients reach this node's HTTPS port, or set FJ_WEBRTC_TURN_TLS_PORT")
	default:
		r.note(slog.LevelInfo, r.nameOf("FJ_HOST"), "TURN on the HTTPS port is not advertised: "+obstacle)
	}
}

// finishSharedTCP decides whether the HTTPS port takes TURN without TLS. Clients dial it at the media
// addresses, so it must be open there, under the number that firewalls let through.
func finishSharedTCP(r *reader) {
	c, w := r.c, &r.c.WebRTC
	if !c.TLS() || w.TurnTCPPort != 0 {
		return
	}

	public := url.URL{Host: strings.TrimSuffix(c.Host, "/")}
	var obstacle string
	switch {
	case !c.IP.IsUnspecified() && !w.TurnListenIP.IsUnspecified() && c.IP != w.TurnListenIP, c.IP.IsLoopback() && !w.TurnListenIP.IsLoopback():
		obstacle = "FJ_IP is not the address of media"
	case cmp.Or(public.Port(), "443") != strconv.Itoa(c.Port):
		obstacle = "FJ_HOST has another port than FJ_PORT"
	default:
		w.TurnSharedTCPPort = c.Port
		return
	}
	r.note(slog.LevelInfo, "FJ_WEBRTC_TURN_TCP_PORT", "TURN over plain TCP needs FJ_WEBRTC_TURN_TCP_PORT, because "+obstacle)
}

// httpsAddress is the host and port of FJ_HOST, or the reason why a client's TLS connection
// to them would not end at this node.
func (r *reader) httpsAddress() (host string, port int, obstacle string) {
	u, err := url.Parse("//" + r.c.Host)
	if err != nil {
		return "", 0, "FJ_HOST is not host[:port]"
	}
	port, ok := parsePort(cmp.Or(u.Port(), "443"), 1)
	switch {
	case !ok:
		return "", 0, "FJ_HOST has an invalid port"
	case u.Path != "" && u.Path != "/":
		return "", 0, "FJ_HOST has a path, so a proxy terminates TLS"
	case !r.certifies(u.Hostname()):
		return "", 0, "the certificate is not valid for " + u.Hostname() + " (FJ_HOST)"
	}
	return u.Hostname(), port, ""
}

// certifies is false only if the certificate of HTTPS is for other hosts. finishTLS
// reports files that cannot be used.
func (r *reader) certifies(host string) bool {
	if r.c.ACME.Used() {
		return strings.EqualFold(host, r.c.Domain)
	}
	cert, certErr := r.sys.ReadFile(r.c.SSLCertPath)
	key, keyErr := r.sys.ReadFile(r.c.SSLKeyPath)
	if certErr != nil || keyErr != nil {
		return true
	}
	pair, err := KeyPair(cert, key)
	return err != nil || pair.Leaf.VerifyHostname(host) == nil
}
