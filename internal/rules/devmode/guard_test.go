package devmode

import (
	"bytes"
	"io"
	"log/slog"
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
	guard := Guard(writeRefusal, "", slog.New(slog.NewTextHandler(&log, nil)))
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
	guard := Guard(writeRefusal, "FJ_LIVEKIT_KEYS", slog.New(slog.DiscardHandler))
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
