// Package listener serves HTTP on the API and metrics ports. It bounds what slow or idle
// clients can hold, and reloads certificates when their files change.
package listener

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	stdlog "log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/rules/devmode"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

// limits bound what HTTP clients hold: one that is slow or silent costs a connection,
// for a while, and not the server.
type limits struct {
	header time.Duration // for a TLS handshake, and for a request's header
	body   time.Duration // for the whole of a request
	idle   time.Duration // between two requests
	take   time.Duration // without taking any of an answer; see takingConn
	open   int           // connections and HTTP/2 requests at one port; see openConns
}

// defaultIdle is longer than load balancers keep a connection that they may use again:
// whoever closes first must be them, or a request of theirs crosses our goodbye, and
// their client gets a 502. AWS keeps connections for 60 s unless told otherwise, Google
// Cloud for 600 s. openConns bounds how many there are.
const defaultIdle = 620 * time.Second

func defaultLimits() limits {
	return limits{header: 10 * time.Second, body: time.Minute, idle: defaultIdle, take: 30 * time.Second, open: mostOpen()}
}

const (
	maxHeader = 64 << 10 // bytes

	// Of one HTTP/2 connection. Browsers ask for no more at once, and RFC 9113 §6.5.2
	// wants no less.
	maxStreams  = 100
	maxReceived = 1 << 20 // bytes that no handler has read yet

	// maxScrapes bounds limits.open for the metrics: each answer takes 100 KB and more.
	maxScrapes = 200
)

// Listeners are the HTTP listeners: the API and the metrics.
type Listeners struct {
	cfg          config.Config
	log          *slog.Logger
	api, metrics net.Listener
	redirect     net.Listener // nil: none
	rtmp         net.Listener // nil: none
	certificate  *tls.Config  // nil: that of FJ_SSL_CERT_PATH
	servers      []*http.Server
	group        *run.Group
	failed       chan error // the first listener that fails; room for all
	limits       limits
	turn         func(net.Conn) // nil: the HTTPS port serves no TURN
}

// Open binds both ports. Nothing is answered before Serve, but clients
// can connect and wait.
func Open(ctx context.Context, cfg config.Config, log *slog.Logger) (*Listeners, error) {
	f := &Listeners{cfg: cfg, log: log, group: run.NewGroup(context.WithoutCancel(ctx), "http", log), failed: make(chan error, 3), limits: defaultLimits()}
	var err error
	if f.api, err = listen(ctx, "FJ_PORT", "FJ_IP", cfg.IP, cfg.Port); err != nil {
		return nil, adviseCA(err, cfg)
	}
	if f.metrics, err = listen(ctx, "FJ_METRICS_PORT", "FJ_METRICS_IP", cfg.MetricsIP, cfg.MetricsPort); err != nil {
		return nil, errors.Join(err, f.api.Close())
	}
	if err := f.openRedirect(ctx); err != nil {
		return nil, errors.Join(err, f.api.Close(), f.metrics.Close())
	}
	if cfg.RTMPPort != 0 {
		if f.rtmp, err = listen(ctx, "FJ_RTMP_PORT", "FJ_IP", cfg.RTMPIP(), cfg.RTMPPort); err != nil {
			return nil, errors.Join(err, f.Close(ctx))
		}
	}
	scheme := "http"
	if cfg.TLS() {
		scheme = "https"
	}
	log.Info(fmt.Sprintf("Running Fjord API at %s (%s)", f.api.Addr(), scheme))
	log.Info("Access Fjord API at " + diagnostics.PublicURL(cfg, cfg.Host))
	log.Info(fmt.Sprintf("Starting prometheus metrics endpoint at: http://%s", f.metrics.Addr()))
	return f, nil
}

func listen(ctx context.Context, portName, ipName string, ip netip.Addr, port int) (net.Listener, error) {
	l, err := machine.From(ctx).Listen(ctx, &net.ListenConfig{}, "tcp", net.JoinHostPort(ip.String(), strconv.Itoa(port)))
	if err != nil {
		return nil, advise(err, portName, ipName)
	}
	return l, nil
}

// RTMP is the port for encoders, or nil. The caller serves it.
func (f *Listeners) RTMP() net.Listener { return f.rtmp }

// Serve answers on both ports.
func (f *Listeners) Serve(api, metrics http.Handler) {
	f.answer("api", f.api, api, f.cfg.TLS(), f.limits.open)
	if f.cfg.MetricsPprof {
		metrics = withProfiles(metrics)
	}
	if !f.cfg.IsChosen("FJ_METRICS_IP") { // the names of rooms can be personal
		metrics = devmode.KeepPrivate(metrics, "The metrics port refuses public addresses: set FJ_METRICS_IP to serve every client that reaches it")
	}
	f.answer("metrics", f.metrics, metrics, false, min(f.limits.open, maxScrapes))
}

func (f *Listeners) answer(name string, l net.Listener, h http.Handler, tls bool, most int) {
	open := newOpenConns(most, f.log)
	s := &http.Server{
		Handler: f.recovering(open.count(takingStreams(h, f.limits.take))), ErrorLog: stdlog.New(strangers{f.log}, "", 0),
		ReadHeaderTimeout: f.limits.header, ReadTimeout: f.limits.body, IdleTimeout: f.limits.idle,
		BaseContext: func(net.Listener) context.Context { return context.WithoutCancel(f.group.Context()) }, // has the machine
		ConnState:   open.note, ConnContext: open.name, MaxHeaderBytes: maxHeader,
		HTTP2: &http.HTTP2Config{MaxConcurrentStreams: maxStreams, MaxReceiveBufferPerConnection: maxReceived, MaxReceiveBufferPerStream: maxReceived},
	}
	l = takingListener{Listener: f.behindProxies(l), limit: f.limits.take}
	s.Protocols = new(http.Protocols)
	s.Protocols.SetHTTP1(true)
	s.Protocols.SetHTTP2(true)
	s.Protocols.SetUnencryptedHTTP2(true) // proxies that end TLS speak it, as Cowboy does (RFC 9113 §3.3)
	f.servers = append(f.servers, s)
	f.group.Go(name, func(context.Context) error {
		var err error
		if tls {
			err = f.serveTLS(s, l, open)
		} else {
			err = s.Serve(l)
		}
		if !errors.Is(err, http.ErrServerClosed) {
			f.failed <- fmt.Errorf("%s listener: %w", name, err)
		}
		return nil
	})
}

// strangers writes what net/http has to say into our log. A handshake that
// fails is the client's fault, and any port scanner makes some.
type strangers struct{ log *slog.Logger }

// Write logs a line.
func (s strangers) Write(line []byte) (int, error) {
	level := slog.LevelWarn
	for _, theirs := range []string{"http: TLS handshake error", "timeout waiting for SETTINGS", "http2: server"} {
		if strings.HasPrefix(string(line), theirs) {
			level = slog.LevelDebug
		}
	}
	return logx.Writer(s.log, level).Write(line)
}

// serveTLS answers with the certificate of UseCertificate, or the one that the files hold at the time.
func (f *Listeners) serveTLS(s *http.Server, l net.Listener, open *openConns) error {
	if s.TLSConfig = f.certificate; s.TLSConfig == nil {
		pair, err := NewCertificate("FJ_SSL_CERT_PATH", f.cfg.SSLCertPath, f.cfg.SSLKeyPath, f.log)
		if err != nil {
			return err
		}
		s.TLSConfig = pair.Config()
	}
	return f.serveShared(s, l, open)
}

// UseCertificate replaces the files of FJ_SSL_CERT_PATH as the source of the certificate.
// Call it before Serve.
func (f *Listeners) UseCertificate(c *tls.Config) { f.certificate = c }

// Failed receives the error of a listener that has stopped serving.
func (f *Listeners) Failed() <-chan error { return f.failed }

// RefuseConnections closes the API port and keeps its open connections. Browsers then try the
// next address of the name, which no response makes them do. Failed reports the closed port.
func (f *Listeners) RefuseConnections() {
	if len(f.servers) > 0 {
		_ = f.api.Close() // it may have failed already
	}
}

// closeGrace is how long requests in flight may continue after Close.
const closeGrace = 500 * time.Millisecond

// Close lets requests under way finish, then cuts what is left.
func (f *Listeners) Close(ctx context.Context) error {
	grace, cancel := context.WithTimeout(ctx, closeGrace)
	defer cancel()
	for _, s := range f.servers {
		if s.Shutdown(grace) != nil {
			_ = s.Close() // who still talks had the grace time
		}
	}
	if len(f.servers) == 0 { // never served: the listeners are still ours
		_ = errors.Join(f.api.Close(), f.metrics.Close())
		if f.redirect != nil {
			_ = f.redirect.Close()
		}
	}
	if f.rtmp != nil {
		_ = f.rtmp.Close() // its server may have closed it
	}
	return f.group.StopAndWait(ctx)
}
