package webhook

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"golang.org/x/net/http/httpproxy"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/machine"
)

// AddressRule says which hosts webhooks may go to.
type AddressRule = addressrule.Rule

// client connects to allowed addresses only: what a name resolves to is
// looked at when the connection is made, not before. A proxy resolves names itself,
// so it is used only for hosts that are allowed whatever they resolve to.
//
// It is no http.Client, whose errors cite URLs and Location headers.
type client struct {
	rule    AddressRule
	machine machine.Machine
	proxy   func(*url.URL) (*url.URL, error) // nil: connect directly
	direct  *http.Transport
	proxied *http.Transport // connects to proxies, and to nothing else
}

func newClient(rule AddressRule, on machine.Machine) *client {
	c := &client{rule: rule, machine: on, proxy: httpproxy.FromEnvironment().ProxyFunc()}
	c.direct = newTransport(c.dial)
	c.direct.MaxConnsPerHost = perHost
	c.proxied = newTransport(func(ctx context.Context, network, address string) (net.Conn, error) {
		return on.Dial(ctx, &net.Dialer{Timeout: dialTimeout}, network, address)
	})
	c.proxied.Proxy = func(r *http.Request) (*url.URL, error) { return c.proxy(r.URL) }
	return c
}

// newProjectClient leaves the limit for a host to each project's queue, so that no project waits for the connections
// of another.
func newProjectClient(rule AddressRule, on machine.Machine) *client {
	c := newClient(rule, on)
	c.direct.MaxConnsPerHost = 0
	return c
}

func newTransport(dial func(ctx context.Context, network, address string) (net.Conn, error)) *http.Transport {
	return &http.Transport{
		DialContext: dial, MaxIdleConnsPerHost: perHost, IdleConnTimeout: 30 * time.Second, ForceAttemptHTTP2: true,
		// An attempt that times out closes a connection of HTTP/1.1, but only its stream in HTTP/2.
		HTTP2: &http.HTTP2Config{SendPingTimeout: 15 * time.Second, PingTimeout: usualTimeout},
	}
}

// RoundTrip implements http.RoundTripper.
func (c *client) RoundTrip(r *http.Request) (*http.Response, error) {
	if c.usesProxy(r.URL) {
		return c.proxied.RoundTrip(r)
	}
	return c.direct.RoundTrip(r)
}

// usesProxy is false for a host whose address has to be looked at.
func (c *client) usesProxy(to *url.URL) bool {
	proxy, err := c.proxy(to)
	if err != nil || proxy == nil {
		return false
	}
	addr, _ := netip.ParseAddr(to.Hostname()) // a name has none, which no network contains
	return c.rule.Allows(to.Hostname(), addr)
}

func (c *client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	dialer := net.Dialer{Timeout: dialTimeout, Control: c.rule.Control(host, "FJ_WEBHOOK_ALLOW")}
	return c.machine.Dial(ctx, &dialer, network, address)
}

func (c *client) closeIdle() {
	c.direct.CloseIdleConnections()
	c.proxied.CloseIdleConnections()
}
