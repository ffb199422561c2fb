package listener

import (
	"bufio"
	"bytes"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/config"
)

const (
	headerV1    = "PROXY TCP4 198.51.100.7 192.0.2.1 4000 443\r\n"
	signatureV2 = "\r\n\r\n\x00\r\nQUIT\n"
	addressesV2 = "\xc6\x33\x64\x07\xc0\x00\x02\x01\x0f\xa0\x01\xbb"
	headerV2    = signatureV2 + "\x21\x11\x00\x0c" + addressesV2
)

type connFrom struct {
	net.Conn
	from string
}

func (c connFrom) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.from))
}

func TestProxyProtocol(t *testing.T) {
	const proxy, other, client = "10.0.0.1:1", "192.0.2.9:1", "198.51.100.7:4000"
	for name, c := range map[string]struct{ from, sent, address, warning string }{
		"version 1":         {from: proxy, sent: headerV1 + getRoot, address: client},
		"version 2":         {from: proxy, sent: headerV2 + getRoot, address: client},
		"padding":           {from: proxy, sent: signatureV2 + "\x21\x11\x02\x0f" + addressesV2 + "\x04\x02\x00" + strings.Repeat("\x00", 512) + getRoot, address: client},
		"IPv6 client":       {from: proxy, sent: "PROXY TCP6 2001:db8::7 2001:db8::1 4000 443\r\n" + getRoot, address: "[2001:db8::7]:4000"},
		"dual-stack socket": {from: "[::ffff:10.0.0.1]:1", sent: headerV1 + getRoot, address: client},
		"LOCAL":             {from: proxy, sent: signatureV2 + "\x20\x11\x00\x0c" + addressesV2 + getRoot, address: proxy},
		"UNKNOWN":           {from: proxy, sent: "PROXY UNKNOWN\r\n" + getRoot, address: proxy},
		"no header":         {from: proxy, sent: "POST / HTTP/1.1\r\nHost: x\r\n\r\n", address: proxy},
		"direct":            {from: other, sent: getRoot, address: other},
		"silent":            {from: proxy},
		"second header":     {from: proxy, sent: headerV2 + headerV1 + getRoot},
		"invalid":           {from: proxy, sent: "PROXY TCP4 x\r\n" + getRoot, warning: "invalid PROXY"},
		"incomplete":        {from: proxy, sent: headerV2[:20], warning: "invalid PROXY"},
		"untrusted 1":       {from: other, sent: headerV1 + getRoot, warning: `FJ_PROXY_PROTOCOL_FROM." remote=` + other},
		"untrusted 2":       {from: other, sent: headerV2 + getRoot, warning: "unexpected PROXY"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				p := newSharedPort(t, config.Config{ProxyProtocolFrom: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})
				p.log = slog.New(slog.NewTextHandler(&log, nil))
				p.answer("api", p.pipes, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Client", r.RemoteAddr) }), false, 10)
				for range 2 {
					if got := p.addressAfter(c.from, c.sent); got != c.address {
						t.Errorf("the client is %q, want %q", got, c.address)
					}
				}
				synctest.Wait()
				if got := log.String(); !strings.Contains(got, c.warning) || strings.Count(got, "\n") != min(len(c.warning), 1) {
					t.Errorf("logged %q, want %q once", got, c.warning)
				}
			})
		})
	}
}

// addressAfter returns the address that the handler saw, or "" if no request reached it.
func (p sharedPort) addressAfter(from, sent string) string {
	client, server := net.Pipe()
	defer func() { _ = client.Close() }()
	p.pipes.conns <- connFrom{Conn: server, from: from}
	go func() { _, _ = io.WriteString(client, sent) }()
	began := time.Now()
	response, err := http.ReadResponse(bufio.NewReader(client), nil)
	if took := time.Since(began); took > p.limits.header {
		p.t.Errorf("the connection stayed open for %v", took)
	}
	if err != nil {
		return ""
	}
	_ = response.Body.Close()
	return response.Header.Get("Client")
}

func FuzzProxyHeader(f *testing.F) {
	for _, seed := range []string{headerV1, headerV2, getRoot, signatureV2 + "\x21\x12\x00\x0c" + addressesV2} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, sent string) {
		r := bufio.NewReaderSize(strings.NewReader(sent), proxyBuffer)
		client, _ := clientOf(r, &net.TCPAddr{IP: net.IPv6loopback})
		if tcp, ok := client.(*net.TCPAddr); !ok || !tcp.AddrPort().IsValid() {
			t.Errorf("the client is %v", client)
		}
		if rest, _ := io.ReadAll(r); string(rest) != sent && !strings.HasPrefix(sent, "PROXY") && !strings.HasPrefix(sent, signatureV2) {
			t.Errorf("without a header, only %q remains", rest)
		}
	})
}
