// Package publicurl builds the URLs at which clients reach a node: links, signed URLs and redirects.
package publicurl

import (
	"context"
	"net"
	"net/http"
	"strings"
)

// Policy is what a node's settings say about the scheme of its URLs.
type Policy struct {
	// HTTPS is set if the operator has said that clients use it, whatever reaches the node.
	HTTPS bool
	// TLS is set if the node's own port has it.
	TLS bool
	// Port is the node's own.
	Port int
}

// URL adds a scheme to host[:port][/path]. requested is the scheme that the client has used for the
// current request, or "" outside of one. An address with port 443 or without a port is then taken
// for that of a proxy with HTTPS, which browsers need for calls.
func (p Policy) URL(requested, address string) string {
	host, _, _ := strings.Cut(address, "/")
	_, port, _ := net.SplitHostPort(host) // it fails without a port
	switch {
	case p.HTTPS:
	case requested != "":
		return requested + "://" + address
	case !p.TLS && port != "443" && (port != "" || p.Port == 80):
		return "http://" + address
	}
	return "https://" + address
}

// WebSocketURL is URL for a websocket, outside of a request.
func (p Policy) WebSocketURL(address string) string {
	return "ws" + strings.TrimPrefix(p.URL("", address), "http")
}

type key struct{}

// Serve gives a handler's requests the policy. It adds nothing where their own scheme counts.
func Serve(p Policy, next http.Handler) http.Handler {
	if !p.HTTPS {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), key{}, p)))
	})
}

// From returns the zero Policy for a context without one.
func From(ctx context.Context) Policy {
	p, _ := ctx.Value(key{}).(Policy)
	return p
}
