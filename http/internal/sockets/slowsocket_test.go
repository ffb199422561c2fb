package sockets

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// narrow is a listener whose connections hold little for clients that do not read.
type narrow struct{ net.Listener }

func (l narrow) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return conn, conn.(*net.TCPConn).SetWriteBuffer(32 << 10)
}

// TestSocketThatStopsReading: its server finds whole messages when it reads again, and
// then why there are no more. The log and the metrics have it, too.
func TestSocketThatStopsReading(t *testing.T) {
	t.Parallel()
	for _, secure := range []bool{false, true} {
		var log strings.Builder // is read when the socket's last line is in it
		s := New(context.Background(), Options{
			Token: "t", Origins: access.Origins{Any: true}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		s.clock.maxWrite = 500 * time.Millisecond
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.Handler(r.URL.Path)(w, r) }))
		server.Listener = narrow{server.Listener}
		if secure {
			server.StartTLS()
		} else {
			server.Start()
		}
		dialer := &http.Client{Transport: &http.Transport{
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, // it is our own
			DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
				conn, err := net.Dial(network, address)
				if err != nil {
					return nil, err
				}
				return conn, conn.(*net.TCPConn).SetReadBuffer(16 << 10)
			},
		}}
		ws := subscribe(t, "ws"+strings.TrimPrefix(server.URL, "http")+"/socket/server/websocket", &websocket.DialOptions{HTTPClient: dialer})
		e := room.PeerCrashed{ID: "r", Peer: "p", Reason: strings.Repeat("x", 8000)}
		sent := 0
		registry := prometheus.NewRegistry()
		registry.MustRegister(s.Traffic)
		scrape := func() string {
			w := httptest.NewRecorder()
			promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
			return w.Body.String()
		}
		wait.For(t, "the client counts as slow", func() bool {
			s.Notify(e)
			sent++
			return strings.Contains(scrape(), "\nfjord_sockets_slow_total 1\n")
		})
		ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
		got := 0
		var err error
		for ; err == nil; got++ {
			_, _, err = ws.Read(ctx)
		}
		cancel()
		var end websocket.CloseError
		if !errors.As(err, &end) || end.Code != closeTryLater || end.Reason != reasonSlow {
			t.Errorf("TLS %v: after %d of %d messages: %v", secure, got-1, sent, err)
		}
		if !strings.Contains(log.String(), "server WebSocket was closed because its client does not read") {
			t.Errorf("the log does not tell: %s", log.String())
		}
		if err := s.Close(t.Context()); err != nil {
			t.Error(err)
		}
		server.Close()
	}
}
