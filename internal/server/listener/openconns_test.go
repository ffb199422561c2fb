package listener

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// untilClosed reads a connection to its end and says how long that took; more is sent
// again and again meanwhile.
func untilClosed(t *testing.T, conn net.Conn, more string) time.Duration {
	t.Helper()
	began := time.Now()
	buffer := make([]byte, 4096)
	for time.Since(began) < time.Minute {
		_ = conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		_, err := conn.Read(buffer)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
			return time.Since(began)
		case errors.Is(err, os.ErrDeadlineExceeded):
			_, _ = io.WriteString(conn, more) // reading tells when it is closed
		case err != nil:
			t.Fatal(err)
		}
	}
	t.Fatal("still open after a minute")
	return 0
}

// TestSilentConnectionsEnd: whatever a client leaves out, or never stops to send.
func TestSilentConnectionsEnd(t *testing.T) {
	t.Parallel()
	const (
		short   = 500 * time.Millisecond
		preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + "\x00\x00\x00\x04\x00\x00\x00\x00\x00" // and SETTINGS
		ping    = "\x00\x00\x08\x06\x00\x00\x00\x00\x0012345678"
		post    = "\x83\x86\x84\x41\x01x" // POST http://x/ in HPACK
	)
	shorten := func(l *limits) { l.body, l.idle = short, short }
	header := func(l *limits) { l.header = short } // TestDefaultHeaderTimeout checks the default
	for name, client := range map[string]struct {
		secure      bool
		limits      func(*limits)
		first, more string
		least       time.Duration
	}{
		"nothing":                    {false, header, "", "", short},
		"no TLS handshake":           {true, header, "", "", short},
		"a header without end":       {false, header, "GET / HTTP/1.1\r\nA: ", "a", short},
		"no second request":          {false, shorten, "GET / HTTP/1.1\r\nHost: x\r\n\r\n", "", short},
		"no body":                    {false, shorten, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9999\r\n\r\n", "", short},
		"a body without end":         {false, shorten, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n", "1\r\na\r\n", short},
		"HTTP/2 without a request":   {false, shorten, preface, "", short},
		"HTTP/2 with pings":          {false, shorten, preface, ping, short},
		"HTTP/2 with half a header":  {false, shorten, preface + "\x00\x00\x06\x01\x00\x00\x00\x00\x01" + post, "", short},
		"HTTP/2 without a body":      {false, shorten, preface + "\x00\x00\x06\x01\x04\x00\x00\x00\x01" + post, "", short},
		"HTTP/2, a body without end": {false, shorten, preface + "\x00\x00\x06\x01\x04\x00\x00\x00\x01" + post, "\x00\x00\x01\x00\x00\x00\x00\x00\x01a", short},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := startFronts(t, client.secure, client.limits, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
			began := time.Now() // before the server's timer starts, however busy the machine is
			conn, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			if _, err := io.WriteString(conn, client.first); err != nil {
				t.Fatal(err)
			}
			untilClosed(t, conn, client.more)
			took := time.Since(began)
			t.Log(took)
			if took < client.least*9/10 {
				t.Errorf("closed after %v, want at least %v", took, client.least)
			}
		})
	}
}

// TestQuietestConnectionMakesRoom: new clients are answered however many connections
// are open, and those that are in use stay, as websockets do.
func TestQuietestConnectionMakesRoom(t *testing.T) {
	for _, secure := range []bool{false, true} {
		address := startFronts(t, secure, func(l *limits) { l.open = 3 }, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/socket" {
				return
			}
			conn, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer func() { _ = conn.Close() }()
			_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\n\r\n")
			_, _ = io.Copy(io.Discard, conn)
		})
		dial := func() net.Conn {
			conn, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = conn.Close() })
			if secure {
				return tls.Client(conn, insecure())
			}
			return conn
		}
		get := func(conn net.Conn, path string) {
			t.Helper()
			_ = conn.SetDeadline(time.Now().Add(wait.Timeout))
			_, err := io.WriteString(conn, "GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n")
			if err == nil {
				_, err = http.ReadResponse(bufio.NewReader(conn), nil)
			}
			if err != nil {
				t.Errorf("TLS %v: GET %s: %v", secure, path, err)
			}
		}
		socket, quiet, busy := dial(), dial(), dial()
		get(socket, "/socket")
		get(quiet, "/")
		for range 5 {
			get(busy, "/")
			get(dial(), "/")
		}
		if took := untilClosed(t, quiet, ""); took > 20*time.Second {
			t.Errorf("TLS %v: the quiet connection went after %v", secure, took)
		}
		get(busy, "/")
		_ = socket.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if _, err := socket.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("TLS %v: the socket: %v", secure, err)
		}
	}
}

// TestRequestsOfOneConnectionCount: an HTTP/2 connection has many, and may take none of
// the answers.
func TestRequestsOfOneConnectionCount(t *testing.T) {
	const most = 50
	var answers atomic.Int64
	address := startFronts(t, false, func(l *limits) { l.open, l.take = most, time.Hour }, func(w http.ResponseWriter, _ *http.Request) {
		answers.Add(1)
		defer answers.Add(-1)
		_, _ = w.Write(make([]byte, 1<<20))
	})
	for range 5 {
		if err := testkit.DialDeafStreams(t, address).Get("/", most/2); err != nil {
			t.Error(err)
		}
	}
	wait.For(t, "few answers wait to be taken", func() bool { return answers.Load() <= most })
	if n := answers.Load(); n < most/2 {
		t.Errorf("%d answers wait, want those of the last connection at least", n)
	}
}
