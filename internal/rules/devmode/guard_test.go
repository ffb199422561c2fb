package devmode

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// request has a line for each header. The header "From" is its remote address.
func request(path, headers string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "http://localhost:5002"+path, nil)
	r.RemoteAddr = "127.0.0.1:40000"
	for line := range strings.Lines(headers) {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), ": "); name {
		case "From":
			r.RemoteAddr = value
		case "Host":
			r.Host = value
		default:
			r.Header.Add(name, value)
		}
	}
	return r
}

func respond(h http.Handler, r *http.Request) (status int, body string) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

var writeRefusal = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, TokenRefusal(r.Context())) })

func TestTokenIsForThisMachine(t *testing.T) {
	var log bytes.Buffer
	guard := Guard(writeRefusal, Trial{OnlyLocal: true}, slog.New(slog.NewTextHandler(&log, nil)))
	for _, headers := range []string{
		"", "Host: 127.0.0.2:5002", "Host: [::1]:5002\nFrom: [::1]:1", "Host: [::1]", "Host: App.Localhost.", "Host: 10.0.2.2:5002",
		"Host: host.docker.internal:5002", "X-Forwarded-For: ::ffff:127.0.0.1\nX-Forwarded-Host: localhost:5173\nX-Forwarded-Proto: http",
		"X-Forwarded-For: ::1, 127.0.0.1\nVia: 1.1 Caddy", `Forwarded: for="[::1]:4711";host=localhost`,
	} {
		if _, refusal := respond(guard, request("/room", headers)); refusal != "" {
			t.Errorf("%q: %s", headers, refusal)
		}
	}
	for _, headers := range []string{
		"From: 192.0.2.1:1", "Host: call.example.com", "Host: localhost.example.com", "Host: 192.0.2.1:5002",
		"X-Forwarded-For: 192.0.2.1", "X-Forwarded-For: 127.0.0.1, 192.0.2.1", "X-Forwarded-For: 127.0.0.1\nX-Forwarded-For: 192.0.2.1",
		"X-Forwarded-For: 127.0.0.1\nX-Real-IP: 192.0.2.1", "X-Forwarded-For: unknown", "CF-Connecting-IP: 2001:db8::1",
		"Forwarded: for=127.0.0.1, For=192.0.2.1", "Forwarded: for=_hidden", "Forwarded: for=127.0.0.1;host=call.example.com",
		"X-Forwarded-For: 127.0.0.1\nX-Forwarded-Host: call.example.com", "Via: 1.1 proxy", "X-Forwarded-Proto: https",
	} {
		if _, refusal := respond(guard, request("/room", headers)); !strings.Contains(refusal, "FJ_SERVER_API_TOKEN") || len(refusal) > 123 {
			t.Errorf("%q: %q", headers, refusal)
		}
	}
	if n := strings.Count(log.String(), "FJ_SERVER_API_TOKEN"); n != 1 {
		t.Errorf("%d lines in the log", n)
	}
}

func TestPublicKeyClosesAllRoutes(t *testing.T) {
	guard := Guard(writeRefusal, Trial{OnlyLocal: true, PublicKey: "FJ_LIVEKIT_KEYS"}, slog.New(slog.DiscardHandler))
	const remote = "X-Real-IP: 192.0.2.1"
	status, body := respond(guard, request("/rtc", remote))
	if status != http.StatusForbidden || !strings.Contains(body, "FJ_SERVER_API_TOKEN and FJ_LIVEKIT_KEYS") {
		t.Errorf("from elsewhere: %d %s", status, body)
	}
	for _, r := range []*http.Request{request("/rtc", ""), request("/readyz", remote)} {
		if status, _ := respond(guard, r); status != http.StatusOK {
			t.Errorf("%s: %d", r.URL.Path, status)
		}
	}
}

// nearby and distant are requests to a trial with an explicit token. No packet is sent to these addresses.
var (
	nearby = []string{
		"", "From: 172.18.0.1:1\nHost: fishjam1:5001", "From: 192.168.1.20:1", "From: 100.64.0.7:1", "From: [fe80::1%eth0]:1", "From: [fd00::1]:1",
		"X-Forwarded-For: 192.168.1.20\nVia: 1.1 Caddy",
	}
	distant = []string{
		"From: 192.0.3.9:1", "From: [::ffff:192.0.3.9]:1", "From: [2001:db9::9]:1", "From: 192.0.3.9:1\nX-Forwarded-For: 127.0.0.1",
		"X-Forwarded-For: 10.0.0.1, 192.0.3.9", `Forwarded: for="[2001:db9::9]:4711"`,
	}
)

func TestExplicitTokenIsForPrivateAddresses(t *testing.T) {
	guard := Guard(writeRefusal, Trial{}, slog.New(slog.DiscardHandler))
	for _, headers := range nearby {
		if _, refusal := respond(guard, request("/room", headers)); refusal != "" {
			t.Errorf("%q: %s", headers, refusal)
		}
	}
	for _, headers := range distant {
		if _, refusal := respond(guard, request("/room", headers)); !strings.Contains(refusal, "FJ_SERVER_API_TOKEN") || len(refusal) > 123 {
			t.Errorf("%q: %q", headers, refusal)
		}
	}

	own := request("/room", "From: 192.0.3.9:1")
	own = own.WithContext(context.WithValue(own.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(192, 0, 3, 9), Port: 8080}))
	if _, refusal := respond(guard, own); refusal != "" {
		t.Errorf("the server's own machine: %s", refusal)
	}
}

func TestKeepPrivate(t *testing.T) {
	guard := KeepPrivate(writeRefusal, "set FJ_METRICS_IP")
	for _, headers := range nearby {
		if status, _ := respond(guard, request("/metrics", headers)); status != http.StatusOK {
			t.Errorf("%q: %d", headers, status)
		}
	}
	for _, headers := range distant {
		if status, body := respond(guard, request("/metrics", headers)); status != http.StatusForbidden || !strings.Contains(body, "FJ_METRICS_IP") {
			t.Errorf("%q: %d %s", headers, status, body)
		}
	}
}
