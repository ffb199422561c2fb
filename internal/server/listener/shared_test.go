package listener

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	allocate = "\x00\x03\x00\x00\x21\x12\xa4\x42transaction!"
	getRoot  = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"
)

// sharedPort is an HTTPS port in memory, on simulated time. Its TURN server echoes.
type sharedPort struct {
	*Listeners
	t     *testing.T
	pipes pipeListener
}

func withSharedPort(t *testing.T, most int, test func(t *testing.T, p sharedPort)) {
	t.Helper()
	cfg := config.Config{SSLCertPath: filepath.Join(t.TempDir(), "cert"), SSLKeyPath: filepath.Join(t.TempDir(), "key")}
	testkit.WriteCertificate(t, cfg.SSLCertPath, cfg.SSLKeyPath, 1)
	synctest.Test(t, func(t *testing.T) {
		p := newSharedPort(t, cfg)
		p.answer("api", p.pipes, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.TLS == nil {
				t.Error("the handler does not know that the request came over TLS")
			}
			_, _ = io.WriteString(w, r.Proto)
		}), true, most)
		test(t, p)
	})
}

func newSharedPort(t *testing.T, cfg config.Config) sharedPort {
	log := slog.New(slog.DiscardHandler)
	f := &Listeners{cfg: cfg, log: log, group: run.NewGroup(context.Background(), "http", log), failed: make(chan error, 2), limits: defaultLimits()}
	f.ShareWithTURN(func(conn net.Conn) { go func() { _, _ = io.Copy(conn, conn) }() })
	p := sharedPort{f, t, pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}}
	f.api, f.metrics = p.pipes, pipeListener{closed: make(chan struct{})}
	t.Cleanup(func() {
		if err := f.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return p
}

func (p sharedPort) dial() net.Conn {
	client, server := net.Pipe()
	p.t.Cleanup(func() { _ = client.Close() })
	p.pipes.conns <- server
	return client
}

func (p sharedPort) dialTLS(alpn ...string) *tls.Conn {
	p.t.Helper()
	conn := tls.Client(p.dial(), &tls.Config{InsecureSkipVerify: true, NextProtos: alpn}) // it is our own
	if err := conn.Handshake(); err != nil {
		p.t.Fatal(err)
	}
	return conn
}

// send writes each byte in a record of its own, and does not wait for the server to read them.
func send(conn net.Conn, text string) {
	go func() { _, _ = io.Copy(conn, iotest.OneByteReader(strings.NewReader(text))) }()
}

func echoes(t *testing.T, conn net.Conn, text string) {
	t.Helper()
	send(conn, text)
	got := make([]byte, len(text))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != text {
		t.Errorf("TURN got %q, %v; want %q", got, err, text)
	}
}

func TestSharedPortServesBoth(t *testing.T) {
	withSharedPort(t, 100, func(t *testing.T, p sharedPort) {
		for _, alpn := range [][]string{nil, {"http/1.1"}, {alpnTURN}} {
			turn, web := p.dialTLS(alpn...), p.dialTLS(alpn...)
			time.Sleep(9 * time.Second) // browsers connect before they have a request
			echoes(t, turn, allocate)
			send(web, getRoot)
			answer, err := http.ReadResponse(bufio.NewReader(web), nil)
			if err != nil || answer.StatusCode != http.StatusOK {
				t.Fatalf("ALPN %q: %v, %v", alpn, answer, err)
			}
			_ = answer.Body.Close()
			echoes(t, turn, getRoot)
		}
		client := &http.Transport{ForceAttemptHTTP2: true, DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
			return p.dialTLS("h2", "http/1.1"), nil
		}}
		answer, err := (&http.Client{Transport: client}).Get("https://x/")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = answer.Body.Close() }()
		if text, err := io.ReadAll(answer.Body); string(text) != "HTTP/2.0" {
			t.Errorf("got %q, %v", text, err)
		}
	})
}

func TestSharedPortClosesSilenceAndGarbage(t *testing.T) {
	for name, c := range map[string]struct {
		handshake bool
		text      string
		after     time.Duration
		answer    string
	}{
		"no handshake":        {false, "", 10 * time.Second, ""},
		"half a handshake":    {false, "\x16\x03\x01\x01\x00\x01", 10 * time.Second, ""},
		"plain HTTP":          {false, "GET /", 0, "HTTP/1.0 400"},
		"plain TURN":          {false, allocate[:5], 0, ""},
		"nothing":             {true, "", 10 * time.Second, ""},
		"half a STUN header":  {true, allocate[:7], 10 * time.Second, ""},
		"zeros":               {true, strings.Repeat("\x00", 100), 10 * time.Second, ""},
		"channel data":        {true, "\x40\x00\x00\x04data", 10 * time.Second, ""},
		"a line of garbage":   {true, "\x00\x03\x00\x00garbage\r\n", 0, "HTTP/1.1 400"},
		"half an HTTP header": {true, "GET / HTTP/1.1\r\nA: ", 10 * time.Second, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withSharedPort(t, 100, func(t *testing.T, p sharedPort) {
				var conn net.Conn
				if c.handshake {
					conn = p.dialTLS()
				} else {
					conn = p.dial()
				}
				began := time.Now()
				send(conn, c.text)
				got, _ := io.ReadAll(conn)
				if took := time.Since(began); took != c.after || !strings.HasPrefix(string(got), c.answer) {
					t.Errorf("closed after %v with %q, want %v and %q", took, got, c.after, c.answer)
				}
			})
		})
	}
}

// A late first byte does not extend the time for the header.
func TestSharedPortHasOneHeaderDeadline(t *testing.T) {
	withSharedPort(t, 100, func(t *testing.T, p sharedPort) {
		conn, began := p.dialTLS(), time.Now()
		time.Sleep(9 * time.Second)
		send(conn, "G")
		if _, _ = io.ReadAll(conn); time.Since(began) != 10*time.Second {
			t.Errorf("closed after %v", time.Since(began))
		}
	})
}

// Connections count from before their handshake until they turn out to be TURN. After that, no
// limit of HTTP ends them.
func TestSharedPortConnectionLimit(t *testing.T) {
	withSharedPort(t, 2, func(t *testing.T, p sharedPort) {
		turn := p.dialTLS()
		echoes(t, turn, allocate)
		synctest.Wait()
		began := time.Now()
		var silent []net.Conn
		for range 3 {
			silent = append(silent, p.dial())
			synctest.Wait()
			silent = append(silent, p.dialTLS())
			synctest.Wait()
		}
		for i, conn := range silent {
			want := map[bool]time.Duration{true: 10 * time.Second}[i >= len(silent)-2]
			if _, _ = io.ReadAll(conn); time.Since(began) != want {
				t.Errorf("connection %d closed after %v, want %v", i, time.Since(began), want)
			}
		}
		time.Sleep(2 * defaultIdle)
		echoes(t, turn, allocate)
	})
}

// A source of certificates such as ACME keeps its ALPN name, and gets a server name to go by.
func TestSharedPortKeepsTLSConfig(t *testing.T) {
	cert, key := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
	testkit.WriteCertificate(t, cert, key, 1)
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		p, asked := newSharedPort(t, config.Config{Host: "call.example.com:8443"}), ""
		open := newOpenConns(10, p.log)
		s := &http.Server{ConnState: open.note, TLSConfig: &tls.Config{
			NextProtos: []string{"acme-tls/1"},
			GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
				asked = hello.ServerName
				return &pair, nil
			},
		}}
		p.servers = append(p.servers, s)
		go func() { _ = p.serveShared(s, p.pipes, open) }()
		conn := p.dialTLS("acme-tls/1")
		if got := conn.ConnectionState().NegotiatedProtocol; got != "acme-tls/1" || asked != "call.example.com" {
			t.Errorf("negotiated %q with a certificate for %q", got, asked)
		}
		if got, _ := io.ReadAll(conn); len(got) > 0 {
			t.Errorf("the CA got %q", got)
		}
	})
}

func TestCloseEndsHandshakes(t *testing.T) {
	withSharedPort(t, 100, func(t *testing.T, p sharedPort) {
		conn, began := p.dial(), time.Now()
		synctest.Wait()
		_ = p.servers[0].Close()
		if _, _ = io.ReadAll(conn); time.Since(began) != 0 {
			t.Errorf("closed after %v", time.Since(began))
		}
	})
}

func FuzzSniff(f *testing.F) {
	for _, seed := range []string{"", "\x00", allocate, allocate[:7], getRoot, "\x40\x00\x00\x00", "\x00\x11\x00\x00\x21\x12\xa4\x42"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		r := bytes.NewReader(input)
		head, stun, err := sniff(r)
		rest, _ := io.ReadAll(r)
		if len(head) > 8 || !bytes.Equal(append(head, rest...), input) {
			t.Fatalf("head %q and rest %q", head, rest)
		}
		if _, slow, _ := sniff(iotest.OneByteReader(bytes.NewReader(input))); slow != stun {
			t.Error("the result depends on how the bytes arrive")
		}
		if stun && (err != nil || string(input[4:8]) != allocate[4:8]) {
			t.Errorf("taken for STUN, with error %v", err)
		}
		if _, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(input))); err == nil && (stun || len(head) != 1) {
			t.Errorf("an HTTP request is held for %d bytes, STUN %v", len(head), stun)
		}
	})
}

func TestSharedPortServesPlainTURN(t *testing.T) {
	withSharedPort(t, 2, func(t *testing.T, p sharedPort) {
		p.cfg.WebRTC.TurnSharedTCPPort = 443
		turn := p.dial()
		echoes(t, turn, allocate)

		for range 3 { // TURN is outside the limit of HTTP connections
			echoes(t, p.dialTLS(), allocate)
		}
		for conn, want := range map[net.Conn]int{p.dialTLS(): http.StatusOK, p.dial(): http.StatusBadRequest} {
			go func() { _, _ = io.WriteString(conn, getRoot) }()
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil || response.StatusCode != want {
				t.Fatalf("HTTP gets %v %v, want %d", response, err, want)
			}
			_ = response.Body.Close()
		}

		silent, began := p.dial(), time.Now()
		_, _ = silent.Read(make([]byte, 1))
		if time.Since(began) != p.limits.header {
			t.Errorf("a silent client has stayed for %s", time.Since(began))
		}

		time.Sleep(time.Hour)
		echoes(t, turn, "more")
	})
}
