package publicurl

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// maxResponse bounds the headers and the body that are read of a response.
const maxResponse = 64 << 10

// client makes the requests to one URL.
type client struct {
	target Target
	base   *url.URL
	http   *http.Client

	// reached is the Step that the current request has begun. A timeout's error does not say that.
	reached atomic.Int64
	dialed  atomic.Pointer[netip.AddrPort] // the first address; set before reached is Port
}

func newClient(t Target, base *url.URL) *client {
	c := &client{target: t, base: base}

	// The transport ignores HTTPS_PROXY, because clients do not use this machine's proxy.
	transport := &http.Transport{DisableKeepAlives: true, MaxResponseHeaderBytes: maxResponse, DialContext: c.dial, DialTLSContext: c.dialTLS}
	c.http = &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return c
}

// dial gives each address of a name a share of the time, so that one silent server of a cluster hides no other.
func (c *client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address) // the transport has joined them
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()

	c.reached.Store(int64(DNS))
	addresses, err := c.target.resolver.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}

	ip, _ := netip.ParseAddr(addresses[0])       // the resolver has formatted it
	number, _ := strconv.ParseUint(port, 10, 16) // the dial refuses an invalid one
	c.dialed.Store(new(netip.AddrPortFrom(ip, uint16(number))))
	c.reached.Store(int64(Port))

	dialer := net.Dialer{Timeout: Limit / time.Duration(len(addresses)+1)}
	var first error
	for i, ip := range addresses {
		if i == len(addresses)-1 {
			dialer.Timeout = 0
		}

		conn, err := dialer.DialContext(ctx, network, net.JoinHostPort(ip, port))
		if err == nil {
			c.reached.Store(int64(Proxy))
			return conn, nil
		}
		if first == nil {
			first = err
		}
	}
	return nil, first
}

func (c *client) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, Limit) // the transport lets a dial outlive its request
	defer cancel()

	conn, err := c.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}

	c.reached.Store(int64(Certificate))
	secure := tls.Client(conn, c.tlsConfig())
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}

	c.reached.Store(int64(Proxy))
	return secure, nil
}

func (c *client) tlsConfig() *tls.Config {
	name := c.base.Hostname()
	if !c.target.AnyIssuer {
		return &tls.Config{MinVersion: tls.VersionTLS12, ServerName: name}
	}

	// With the certificate as its own root, only the name and the validity are verified.
	verify := func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		roots := x509.NewCertPool()
		roots.AddCert(leaf)
		_, err := leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: roots})
		return err
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, ServerName: name, InsecureSkipVerify: true, VerifyConnection: verify} //nolint:gosec // see verify
}

// identify asks the server at the URL for its instance. The random value bypasses caches.
func (c *client) identify(ctx context.Context) *Failure {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base.JoinPath("livez").String()+"?instance="+rand.Text(), nil)
	if err != nil {
		return c.explain(err)
	}

	response, err := c.http.Do(request)
	if err != nil {
		return c.explain(err)
	}
	defer func() { _ = response.Body.Close() }()
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxResponse)) // a part of it is no "ok"

	instance := response.Header.Get(overview.InstanceHeader)
	isFjord := response.StatusCode == http.StatusOK && string(body) == "ok"
	switch {
	case isFjord && slices.Contains(c.target.Instances, instance):
		return nil
	case isFjord:
		return failure(DNS, "Check the DNS records and the proxy's target. Stop the other server if it is an earlier installation.",
			"Another Fjord server responds, which is not connected to this one.")
	case response.StatusCode >= http.StatusMultipleChoices && response.StatusCode < http.StatusBadRequest:
		return failure(Proxy, "Websockets follow no redirect, so set FJ_HOST to the address that serves Fjord.",
			"It redirects to %.200q.", response.Header.Get("Location"))
	case response.StatusCode >= http.StatusBadGateway:
		return failure(Proxy, "Check that the proxy passes requests to this server's address and port.",
			"A proxy responds with status %d.", response.StatusCode)
	}
	return failure(Proxy, "Check that the name leads to this machine, and that its proxy passes all paths to Fjord.",
		"Another program responds: GET /livez has status %d, and is not Fjord's response.", response.StatusCode)
}

// explain describes a request that has got no response.
func (c *client) explain(err error) *Failure {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	name := c.base.Hostname()

	switch step := Step(c.reached.Load()); step {
	case DNS:
		if timedOut(err) {
			return failure(step, "Check the name servers in /etc/resolv.conf, or try from another machine.", "The lookup of %s has timed out.", name)
		}
		return failure(step, "Add a DNS record with this server's public address.", "The name %s does not resolve.", name)
	case Port:
		return explainDial(c.dialed.Load(), err)
	case Certificate:
		if timedOut(err) {
			return failure(Port, "Check what listens on that port, and where a load balancer or a port forwarding sends its connections.",
				"The connection was accepted, but the TLS handshake has timed out.")
		}
		return explainHandshake(name, err)
	}
	return failure(Proxy, "Check what listens on that port.", "The connection was accepted, but no HTTP response has arrived: %.200q.", err.Error())
}

func timedOut(err error) bool {
	cause, ok := errors.AsType[net.Error](err)
	return ok && cause.Timeout()
}

// explainDial does not blame an address of another machine, which may be this one's NAT.
func explainDial(address *netip.AddrPort, err error) *Failure {
	text := fmt.Sprintf("There is no response from %s.", address)
	if errors.Is(err, syscall.ECONNREFUSED) {
		text = fmt.Sprintf("Nothing listens at %s.", address)
	}

	if address.Addr().IsLoopback() || machine.HasAddress(machine.System{}, address.Addr()) {
		return &Failure{Step: Port, Text: text, Fix: "Check that Fjord or its proxy listens on that address and port, and that the firewall allows it. FJ_IP=0.0.0.0 has Fjord listen on all addresses."}
	}
	return &Failure{
		Step: Port, Text: text, Inconclusive: true,
		Fix: "Behind a NAT that can be normal, so run `fjord check --media=URL` on another machine. Otherwise check the DNS records and the firewall.",
	}
}

func explainHandshake(name string, err error) *Failure {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	wrong, isWrong := errors.AsType[x509.HostnameError](err)

	switch {
	case isWrong:
		return failure(Certificate, "Give the server or its proxy a certificate for this name.",
			"The certificate is not for %s, but for %.200q.", name, strings.Join(wrong.Certificate.DNSNames, ", "))
	case isInvalid && invalid.Reason == x509.Expired:
		return failure(Certificate, "Renew it, and check this machine's clock.",
			"The certificate is valid only from %s to %s.", invalid.Cert.NotBefore.Format(time.DateOnly), invalid.Cert.NotAfter.Format(time.DateOnly))
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return failure(Certificate, "Use a certificate of a public CA, with its whole chain. For a private CA, set SSL_CERT_FILE for this command.",
			"This machine does not trust the issuer of the certificate, so browsers probably warn.")
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return failure(Certificate, "Give the proxy a certificate, and let it serve HTTPS on that port.", "The port does not speak TLS.")
	}
	return failure(Certificate, "Check that the server or its proxy has a certificate for this name.", "The TLS handshake has failed: %.200q.", err.Error())
}

// openWebsocket opens the websocket of peers, and closes it before it would send a token.
func (c *client) openWebsocket(ctx context.Context) *Failure {
	const fix = "Let the proxy pass on the headers Upgrade and Connection."

	address := c.base.JoinPath("socket/peer/websocket").String()
	conn, response, err := websocket.Dial(ctx, address, &websocket.DialOptions{HTTPClient: c.http}) //nolint:bodyclose // Dial closes it
	switch {
	case err == nil:
		_ = conn.CloseNow()
		return nil
	case response != nil:
		return failure(Websocket, fix, "HTTP works, but a websocket gets status %d.", response.StatusCode)
	}
	return failure(Websocket, fix, "HTTP works, but a websocket gets no response.")
}
