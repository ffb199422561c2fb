package access

import (
	"cmp"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/fjord-media/fjord/internal/base/publicurl"
)

// Forwarded is what the first proxy says of a request as the client made it: its "proto"
// or "host", empty when nobody says (RFC 7239, and the X-Forwarded headers before it).
// Clients can say it as well. Web pages cannot: browsers let them set no header of a
// websocket's handshake, and none of these on another request to a foreign server unless
// its answer to a preflight allows that.
func Forwarded(r *http.Request, what string) string {
	first, _, _ := strings.Cut(r.Header.Get("Forwarded"), ",")
	for pair := range strings.SplitSeq(first, ";") {
		if name, value, _ := strings.Cut(strings.TrimSpace(pair), "="); strings.EqualFold(name, what) {
			return strings.Trim(value, `"`)
		}
	}
	first, _, _ = strings.Cut(r.Header.Get("X-Forwarded-"+what), ",")
	return strings.TrimSpace(first)
}

// ClientAddr is the address of a request's client, which the client can forge. It is that of the proxy if
// that names none, and zero if the proxy's header has an invalid one.
func ClientAddr(r *http.Request) netip.Addr {
	text := cmp.Or(Forwarded(r, "for"), r.Header.Get("X-Real-Ip"), r.RemoteAddr)
	host, _, err := net.SplitHostPort(text)
	if err != nil {
		host = strings.Trim(text, "[]")
	}
	addr, _ := netip.ParseAddr(host)
	return addr.Unmap().WithZone("")
}

// PublicScheme is what a client has spoken, to us or to the proxy before us: http or
// https, also for a websocket, of which some proxies say ws or wss.
func PublicScheme(r *http.Request) string {
	switch strings.ToLower(Forwarded(r, "proto")) {
	case "https", "wss":
		return "https"
	case "http", "ws":
		return "http"
	}
	if r.TLS != nil {
		return "https"
	}
	return "http"
}

// PublicURL is the URL of host[:port][/path] for the client of a request.
func PublicURL(r *http.Request, address string) string {
	return publicurl.From(r.Context()).URL(PublicScheme(r), address)
}
