// Package access says who may use a server: web pages by their origin, and clients by the
// API token.
package access

import (
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
)

// Origins says which requests of web pages are let in by their Origin. Requests
// without one always are.
type Origins struct {
	// Any lets everybody in.
	Any bool
	// SameHost lets those in whose origin is the requested scheme, host and
	// port, as the client knows them: proxies may have changed these.
	SameHost bool
	// Allowed lets those in that match one of the entries: host, //host:port,
	// //*.host (the host itself, too) or scheme://host, besides those of Host.
	Allowed []string
	// Host is FJ_HOST: host, with a port and a path or without. Pages of that host,
	// such as the dashboard, are let in unless SameHost is set.
	Host string
	// Local lets pages of this machine in besides, also as an Android emulator
	// sees it, and the server's own. It is for servers whose token is known: all
	// other pages could use them through their visitors' browsers.
	Local   bool
	refused *refusedPages // nil: nobody is told
}

// Told is Origins that write a line to the log for each origin they refuse.
func (o Origins) Told(log *slog.Logger) Origins {
	o.refused = &refusedPages{log: log, told: map[string]bool{}}
	return o
}

// Allows looks at the first Origin header.
func (o Origins) Allows(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	if origin == "" || o.Any {
		return true
	}
	from, err := url.Parse(origin)
	if err == nil && from.Host != "" && (o.lists(r, from) || o.Local && isLocalPage(r, from)) {
		return true
	}
	o.refused.note(origin, o.Advice())
	return false
}

// Advice is what to set so that a page is let in.
func (o Origins) Advice() string {
	const list = "set FJ_CHECK_ORIGIN to the hosts of your pages, separated by spaces"
	if o.Local {
		return list + ", or FJ_SERVER_API_TOKEN to a secret of your own"
	}
	return list
}

// maxRefusedPages bounds the lines about refused pages.
const maxRefusedPages = 100

// refusedPages are the origins that the log has a line about.
type refusedPages struct {
	log  *slog.Logger
	mu   sync.Mutex
	told map[string]bool
}

func (p *refusedPages) note(origin, advice string) {
	if p == nil {
		return
	}
	origin = origin[:min(len(origin), 200)]
	p.mu.Lock()
	known := p.told[origin] || len(p.told) == maxRefusedPages
	if !known {
		p.told[origin] = true
	}
	p.mu.Unlock()
	if !known {
		p.log.Warn("a web page was refused by its origin: "+advice, "origin", origin)
	}
}

// androidHost is what an Android emulator calls the machine that it runs on.
const androidHost = "10.0.2.2"

// isLocalPage says whether a page comes from this machine, or from this server as
// asked by its address. A name does not show that: its owner can have it lead here.
func isLocalPage(r *http.Request, from *url.URL) bool {
	host := from.Hostname()
	own := &url.URL{Scheme: from.Scheme, Host: r.Host}
	return isLoopback(host) || host == androidHost || net.ParseIP(host) != nil && sameHost(host, own.Hostname()) && portOf(from) == portOf(own)
}

// isLoopback says whether a name or address is this machine's to itself.
func isLoopback(host string) bool {
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Unmap().IsLoopback()
	}
	host = strings.ToLower(host)
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}

// lists looks at what FJ_CHECK_ORIGIN names.
func (o Origins) lists(r *http.Request, from *url.URL) bool {
	switch {
	case o.SameHost:
		scheme := PublicScheme(r)
		return from.Scheme == scheme && slices.ContainsFunc([]string{r.Host, Forwarded(r, "host")}, func(host string) bool {
			to := &url.URL{Scheme: scheme, Host: host}
			return host != "" && sameHost(from.Hostname(), to.Hostname()) && portOf(from) == portOf(to)
		})
	case slices.ContainsFunc(o.Allowed, func(entry string) bool { return matchesOrigin(from, entry) }):
		return true
	}
	host, _, _ := strings.Cut(o.Host, "/")
	own := &url.URL{Host: host}
	// A server on all addresses has no name without FJ_HOST. Its own pages work on loopback, to which fjord invite links.
	if net.ParseIP(own.Hostname()).IsUnspecified() && isLoopback(from.Hostname()) && from.Host == r.Host {
		return true
	}
	return sameHost(from.Hostname(), own.Hostname()) || isLoopback(from.Hostname()) && isLoopback(own.Hostname())
}

// matchesOrigin compares what the entry names: scheme, port, or just the host.
func matchesOrigin(from *url.URL, entry string) bool {
	if !strings.Contains(entry, "//") {
		entry = "//" + entry
	}
	scheme, rest, _ := strings.Cut(entry, "//")
	scheme = strings.TrimSuffix(scheme, ":")
	host, _, _ := strings.Cut(rest, "/")
	want := &url.URL{Scheme: scheme, Host: host}
	if scheme != "" && !strings.EqualFold(scheme, from.Scheme) {
		return false
	}
	if port := portOf(want); port != "" && port != portOf(from) {
		return false
	}
	name := want.Hostname()
	if parent, wild := strings.CutPrefix(name, "*."); wild {
		return sameHost(from.Hostname(), parent) || strings.HasSuffix(strings.ToLower(from.Hostname()), "."+strings.ToLower(parent))
	}
	return sameHost(from.Hostname(), name)
}

func sameHost(a, b string) bool {
	x, y := net.ParseIP(a), net.ParseIP(b)
	if x != nil && y != nil {
		return x.Equal(y)
	}
	return strings.EqualFold(a, b)
}

// portOf is the port, or that of the scheme, or empty.
func portOf(u *url.URL) string {
	if port := u.Port(); port != "" {
		return port
	}
	switch u.Scheme {
	case "http", "ws":
		return "80"
	case "https", "wss":
		return "443"
	}
	return ""
}
