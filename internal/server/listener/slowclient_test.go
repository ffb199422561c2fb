package listener

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
)

// startFronts serves h with other limits than the usual ones.
func startFronts(t *testing.T, secure bool, change func(*limits), h http.HandlerFunc) (address string) {
	t.Helper()
	loopback := netip.MustParseAddr("127.0.0.1")
	cfg := config.Config{IP: loopback, MetricsIP: loopback}
	if secure {
		dir := t.TempDir()
		cfg.SSLCertPath, cfg.SSLKeyPath = filepath.Join(dir, "cert"), filepath.Join(dir, "key")
		testkit.WriteCertificate(t, cfg.SSLCertPath, cfg.SSLKeyPath, 1)
	}
	f, err := Open(t.Context(), cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	change(&f.limits)
	f.Serve(h, h)
	t.Cleanup(func() { _ = f.Close(t.Context()) }) // clients are still there
	return f.api.Addr().String()
}

// insecure accepts any certificate: it is our own.
func insecure() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// TestClientsThatTakeNothingEnd: their answers end, and with them what these hold.
func TestClientsThatTakeNothingEnd(t *testing.T) {
	t.Parallel()
	const limit = 600 * time.Millisecond
	ask := func(t *testing.T, conn net.Conn, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
	}
	for name, client := range map[string]struct {
		secure bool
		get    func(t *testing.T, address string)
	}{
		"HTTP/1.1": {false, func(t *testing.T, address string) {
			conn, err := net.Dial("tcp", address)
			ask(t, conn, err)
		}},
		"HTTP/1.1 with TLS": {true, func(t *testing.T, address string) {
			conn, err := tls.Dial("tcp", address, insecure())
			ask(t, conn, err)
		}},
		"HTTP/2 stream": {false, func(t *testing.T, address string) {
			if err := testkit.DialDeafStreams(t, address).Get("/", 1); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			took := make(chan time.Duration, 1) // one answer
			address := startFronts(t, client.secure, func(l *limits) { l.take = limit }, func(w http.ResponseWriter, _ *http.Request) {
				block := make([]byte, 1<<20)
				var began time.Time
				for {
					began = time.Now()
					if _, err := w.Write(block); err != nil {
						break
					}
				}
				took <- time.Since(began)
			})
			client.get(t, address)
			select {
			case last := <-took:
				if last < limit/2 {
					t.Errorf("the last write ended after %v, want about %v", last, limit)
				}
			case <-time.After(50 * limit):
				t.Fatalf("the answer goes on after %v", 50*limit)
			}
		})
	}
}

// TestSlowClientsGetEverything: they take far longer than the limit, but take something
// all the time.
func TestSlowClientsGetEverything(t *testing.T) {
	t.Parallel()
	const (
		limit = 2 * time.Second
		size  = 12 << 20 // more than all buffers on the way hold
		slow  = 3 * limit
	)
	for name, protocols := range map[string]func(*http.Protocols){
		"HTTP/1.1": func(p *http.Protocols) { p.SetHTTP1(true) },
		"HTTP/2":   func(p *http.Protocols) { p.SetHTTP2(true) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := startFronts(t, true, func(l *limits) { l.take = limit }, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, size)) })
			transport := &http.Transport{TLSClientConfig: insecure(), Protocols: new(http.Protocols)}
			protocols(transport.Protocols)
			defer transport.CloseIdleConnections()
			answer, err := (&http.Client{Transport: transport, Timeout: time.Minute}).Get("https://" + address)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = answer.Body.Close() }()
			var got int64
			for began := time.Now(); err == nil && time.Since(began) < slow; time.Sleep(50 * time.Millisecond) {
				var n int64
				n, err = io.CopyN(io.Discard, answer.Body, 16<<10)
				got += n
			}
			if err != nil {
				t.Fatalf("%d bytes, slowly, then %v", got, err)
			}
			rest, err := io.Copy(io.Discard, answer.Body)
			if err != nil || got+rest != size {
				t.Errorf("%d bytes, slowly, then %d of %d: %v", got, rest, size-got, err)
			}
		})
	}
}

// slowConn is a client's connection over a network that carries 100 KB a second.
type slowConn struct{ net.Conn }

// Read implements net.Conn.
func (c slowConn) Read(b []byte) (int, error) {
	time.Sleep(40 * time.Millisecond)
	return c.Conn.Read(b[:min(len(b), 4<<10)])
}

// TestManyStreamsShareASlowNetwork: each gets little within the limit, and everything
// in the end.
func TestManyStreamsShareASlowNetwork(t *testing.T) {
	t.Parallel()
	const streams, size, limit = 16, 30_000, 4 * time.Second
	address := startFronts(t, false, func(l *limits) { l.take = limit }, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/large" {
			_, _ = w.Write(make([]byte, size))
		}
	})
	transport := &http.Transport{Protocols: new(http.Protocols), DialContext: func(context.Context, string, string) (net.Conn, error) {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return nil, err
		}
		return slowConn{conn}, conn.(*net.TCPConn).SetReadBuffer(16 << 10)
	}}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	client := http.Client{Transport: transport, Timeout: time.Minute}
	get := func(path string) (int64, error) {
		answer, err := client.Get("http://" + address + path)
		if err != nil {
			return 0, err
		}
		defer func() { _ = answer.Body.Close() }()
		return io.Copy(io.Discard, answer.Body)
	}
	if _, err := get("/"); err != nil { // all others share its connection
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for range streams {
		wg.Go(func() {
			if n, err := get("/large"); n != size || err != nil {
				t.Errorf("%d bytes of %d, %v", n, size, err)
			}
		})
	}
	began := time.Now()
	wg.Wait()
	if took := time.Since(began); took < 2*limit {
		t.Errorf("all came within %v: the network is too quick for this test", took)
	}
}
