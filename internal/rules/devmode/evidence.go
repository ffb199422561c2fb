package devmode

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/addressrule"
)

// clientHeaders are those in which proxies name a client's address.
var clientHeaders = []string{
	"X-Forwarded-For", "X-Original-Forwarded-For", "X-Real-Ip", "X-Client-Ip", "X-Cluster-Client-Ip", "X-Envoy-External-Address",
	"True-Client-Ip", "Cf-Connecting-Ip", "Fastly-Client-Ip", "Fly-Client-Ip",
}

// proxyHeaders show a proxy, but not necessarily its client.
var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-Host", "X-Forwarded-Port", "X-Forwarded-Proto", "X-Forwarded-Server"}

// hostAliases are this machine as the Android emulator and containers address it. Public DNS cannot
// resolve them, so they allow no DNS rebinding.
var hostAliases = []string{"10.0.2.2", "0.0.0.0", "host.docker.internal", "host.containers.internal"}

// remoteEvidence names the part of a request that shows another machine, or returns "". Every value
// of a header counts, because a client can send its own, to which a proxy appends.
func remoteEvidence(r *http.Request) string {
	if !isLoopback(r.RemoteAddr) {
		return "the client's address"
	}
	if r.Host != "" && !isOwnHost(r.Host) {
		return "Host"
	}
	if !all(append(forwarded(r, "host"), values(r, "X-Forwarded-Host")...), isOwnHost) {
		return "the forwarded host"
	}
	clients := forwardedClients(r)
	if !all(clients, isLoopback) {
		return "the forwarded client address"
	}
	for _, name := range proxyHeaders {
		if len(clients) == 0 && r.Header.Get(name) != "" {
			return name + " without a client address"
		}
	}
	return ""
}

// internetEvidence names the part of a request that shows a public address of another machine, or returns "".
func internetEvidence(r *http.Request) string {
	own := ""
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		own = hostOf(local.String())
	}

	switch {
	case isPublic(r.RemoteAddr) && hostOf(r.RemoteAddr) != own:
		return "the client's address"
	case slices.ContainsFunc(forwardedClients(r), isPublic):
		return "the forwarded client address"
	}
	return ""
}

func forwardedClients(r *http.Request) []string {
	clients := forwarded(r, "for")
	for _, name := range clientHeaders {
		clients = append(clients, values(r, name)...)
	}
	return clients
}

func isPublic(address string) bool {
	ip, err := netip.ParseAddr(hostOf(address))
	return err == nil && addressrule.IsPublic(ip.Unmap().WithZone(""))
}

func all(list []string, holds func(string) bool) bool {
	return !slices.ContainsFunc(list, func(s string) bool { return !holds(s) })
}

// values splits all lines of a header at their commas.
func values(r *http.Request, name string) (list []string) {
	for _, line := range r.Header.Values(name) {
		list = append(list, strings.Split(line, ",")...)
	}
	return list
}

// forwarded returns one parameter of each element of the Forwarded header (RFC 7239).
func forwarded(r *http.Request, parameter string) (list []string) {
	for _, element := range values(r, "Forwarded") {
		for pair := range strings.SplitSeq(element, ";") {
			if name, value, _ := strings.Cut(strings.TrimSpace(pair), "="); strings.EqualFold(name, parameter) {
				list = append(list, value)
			}
		}
	}
	return list
}

func hostOf(address string) string {
	address = strings.Trim(address, "\" \t")
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(address, "[]"), "."))
}

func isLoopback(address string) bool {
	ip, err := netip.ParseAddr(hostOf(address))
	return err == nil && ip.Unmap().IsLoopback()
}

func isOwnHost(address string) bool {
	host := hostOf(address)
	return isLoopback(address) || host == "localhost" || strings.HasSuffix(host, ".localhost") || slices.Contains(hostAliases, host)
}
