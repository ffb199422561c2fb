package listener

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// TestStrangersAreInTheLog: what net/http notices goes through the log, so that
// its form and its level hold: no line of its own among JSON objects.
func TestStrangersAreInTheLog(t *testing.T) {
	dir := t.TempDir()
	cfg := config.Config{
		IP: netip.MustParseAddr("127.0.0.1"), MetricsIP: netip.MustParseAddr("127.0.0.1"),
		SSLCertPath: filepath.Join(dir, "cert"), SSLKeyPath: filepath.Join(dir, "key"),
	}
	testkit.WriteCertificate(t, cfg.SSLCertPath, cfg.SSLKeyPath, 1)
	var out logtest.Buffer
	f, err := Open(t.Context(), cfg, slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	if err != nil {
		t.Fatal(err)
	}
	twice := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		w.WriteHeader(http.StatusOK)
	})
	f.Serve(twice, twice)
	stranger, err := net.Dial("tcp", f.api.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_, _ = io.WriteString(stranger, "GET / HTTP/1.1\r\n\r\n")
	_ = stranger.Close()
	client := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // it is our own
	}}
	answer, err := client.Get("https://" + f.api.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	_ = answer.Body.Close()
	for _, want := range []string{`level=DEBUG msg="http: TLS handshake error`, `level=WARN msg="http: superfluous`} {
		wait.For(t, want, func() bool { return strings.Contains(out.String(), want) })
	}
	if err := f.Close(context.Background()); err != nil {
		t.Error(err)
	}
}

// TestProtocols: HTTP/1.1 and HTTP/2, with TLS and by prior knowledge without.
func TestProtocols(t *testing.T) {
	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert"), filepath.Join(dir, "key")
	testkit.WriteCertificate(t, cert, key, 1)
	loopback := netip.MustParseAddr("127.0.0.1")
	hello := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Proto) })
	for scheme, cfg := range map[string]config.Config{
		"http": {IP: loopback, MetricsIP: loopback}, "https": {IP: loopback, MetricsIP: loopback, SSLCertPath: cert, SSLKeyPath: key},
	} {
		f, err := Open(t.Context(), cfg, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		f.Serve(hello, hello)
		for want, enable := range map[string]func(*http.Protocols){
			"HTTP/1.1": func(p *http.Protocols) { p.SetHTTP1(true) },
			"HTTP/2.0": func(p *http.Protocols) { p.SetHTTP2(true); p.SetUnencryptedHTTP2(true) },
		} {
			protocols := new(http.Protocols)
			enable(protocols)
			transport := &http.Transport{Protocols: protocols, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // it is our own
			client := http.Client{Transport: transport, Timeout: 30 * time.Second}
			answer, err := client.Get(scheme + "://" + f.api.Addr().String())
			if err != nil {
				t.Errorf("%s %s: %v", scheme, want, err)
				continue
			}
			if text, _ := io.ReadAll(answer.Body); string(text) != want {
				t.Errorf("%s %s: got %s", scheme, want, text)
			}
			_ = answer.Body.Close()
			transport.CloseIdleConnections()
		}
		if err := f.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}
}

// TestAdvice: whose socket cannot be bound learns which variable to change.
func TestAdvice(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = busy.Close() }()
	port := busy.Addr().(*net.TCPAddr).Port
	busyUDP, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = busyUDP.Close() }()
	taken := busyUDP.LocalAddr().(*net.UDPAddr).Port
	loopback, foreign := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("192.0.2.9") // of documentation (RFC 5737)
	front := func(ip netip.Addr, port int) error {
		_, err := listen(t.Context(), "FJ_PORT", "FJ_IP", ip, port)
		return err
	}
	media := func(o sfu.EngineOptions) error {
		_, err := sfu.NewEngine(o)
		return AdviseMedia(err)
	}
	for want, err := range map[string]error{
		": set FJ_PORT to a free port":                          front(loopback, port),
		": set FJ_IP to an address of this machine":             front(foreign, 0),
		": set FJ_WEBRTC_TURN_PORT_RANGE to a free port":        media(sfu.EngineOptions{ListenIP: loopback, PortMin: taken, PortMax: taken}),
		": set FJ_WEBRTC_TURN_LISTEN_IP to an address of this ": media(sfu.EngineOptions{ListenIP: foreign}),
		": set FJ_WEBRTC_TURN_TCP_PORT or FJ_WEBRTC_TURN_TLS_P": media(sfu.EngineOptions{ListenIP: loopback, TCPPort: port}),
		": set FJ_PORT to a port above 1023, ":                  advise(syscall.EACCES, "FJ_PORT", "FJ_IP"),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
}

func TestDefaultHeaderTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		f := &Listeners{log: log, group: run.NewGroup(context.Background(), "http", log), failed: make(chan error, 2), limits: defaultLimits()}
		l := pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
		f.answer("api", l, http.NotFoundHandler(), false, 10)
		client, server := net.Pipe()
		began := time.Now()
		l.conns <- server
		if _, err := io.Copy(io.Discard, client); err != nil || time.Since(began) != 10*time.Second {
			t.Errorf("a silent connection ended after %v with %v, want 10 s", time.Since(began), err)
		}
		if err := f.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// TestIdleConnectionsOutliveLoadBalancers: a request on a connection that has been
// quiet for ten minutes, the longest that a load balancer keeps it, is answered.
func TestIdleConnectionsOutliveLoadBalancers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		f := &Listeners{log: log, group: run.NewGroup(context.Background(), "http", log), failed: make(chan error, 2), limits: defaultLimits()}
		l := pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
		f.answer("api", l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "here") }), false, 10)
		client, server := net.Pipe()
		l.conns <- server
		answers := bufio.NewReader(client)
		for i := range 3 {
			if _, err := io.WriteString(client, "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
				t.Fatalf("request %d: %v", i, err)
			}
			answer, err := http.ReadResponse(answers, nil)
			if err != nil {
				t.Fatalf("answer %d: %v", i, err)
			}
			if text, err := io.ReadAll(answer.Body); string(text) != "here" {
				t.Errorf("answer %d: %q %v", i, text, err)
			}
			time.Sleep(10 * time.Minute)
		}
		if _, err := answers.ReadByte(); !errors.Is(err, io.EOF) { // and it is not kept for ever
			t.Errorf("a connection that is not used any more: %v", err)
		}
		if err := f.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// pipeListener accepts connections in memory, whose time a test makes pass.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l pipeListener) Close() error {
	close(l.closed)
	return nil
}

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
