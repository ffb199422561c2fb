package publicurl

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// node responds as a server with that instance does. TestCheckTriesThePublicURL uses real ones.
func node(instance string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/livez", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(overview.InstanceHeader, instance)
		_, _ = io.WriteString(w, "ok")
	})
	mux.HandleFunc("/socket/peer/websocket", func(w http.ResponseWriter, r *http.Request) {
		if conn, err := websocket.Accept(w, r, nil); err == nil {
			_ = conn.CloseNow()
		}
	})
	return mux
}

func status(code int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) })
}

func withoutUpgrade(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Upgrade")
		next.ServeHTTP(w, r)
	})
}

// serve returns the host and port of a server, which has a self-signed certificate if that has a name.
func serve(t *testing.T, h http.Handler, certifiedName string) string {
	server := httptest.NewUnstartedServer(h)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	t.Cleanup(server.Close)

	if certifiedName == "" {
		server.Start()
	} else {
		cert, key := filepath.Join(t.TempDir(), "cert"), filepath.Join(t.TempDir(), "key")
		testkit.WriteCertificate(t, cert, key, 1, certifiedName)
		pair, err := tls.LoadX509KeyPair(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
		server.StartTLS()
	}

	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	return "localhost:" + port
}

func describe(r Result) string {
	if r.Failure != nil {
		return r.Failure.Step.String() + ": " + r.Failure.Text
	}
	return "works over " + strings.Split(r.URL, ":")[0] + "."
}

func TestFailingStepIsNamed(t *testing.T) {
	plain, secure, both := []string{"http"}, []string{"https"}, []string{"https", "http"}
	page := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "Welcome to nginx!") })

	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = silent.Close() })

	for name, c := range map[string]struct {
		target Target
		want   string
	}{
		"this server":            {Target{Host: serve(t, node("a"), ""), Schemes: plain}, "works over http."},
		"another node":           {Target{Host: serve(t, node("b"), ""), Schemes: plain}, "works over http."},
		"a path":                 {Target{Host: serve(t, http.StripPrefix("/media", node("a")), "") + "/media", Schemes: plain}, "works over http."},
		"self-signed":            {Target{Host: serve(t, node("a"), "localhost"), Schemes: secure, AnyIssuer: true}, "works over https."},
		"either scheme, plain":   {Target{Host: serve(t, node("a"), ""), Schemes: both}, "works over http."},
		"either scheme, TLS":     {Target{Host: serve(t, node("a"), "localhost"), Schemes: both, AnyIssuer: true}, "works over https."},
		"either scheme, failing": {Target{Host: serve(t, withoutUpgrade(node("a")), ""), Schemes: both}, "websocket: "},
		"a stranger":             {Target{Host: serve(t, node("c"), ""), Schemes: plain}, "DNS: Another Fjord server"},
		"a closed port":          {Target{Host: "127.0.0.1:" + testkit.FreePortText(t), Schemes: secure}, "port: Nothing listens at 127.0.0.1:"},
		"an untrusted issuer":    {Target{Host: serve(t, node("a"), "localhost"), Schemes: secure}, "certificate: This machine does not trust"},
		"another name":           {Target{Host: serve(t, node("a"), "www.test"), Schemes: secure, AnyIssuer: true}, `certificate: The certificate is not for localhost, but for "www.test"`},
		"no TLS":                 {Target{Host: serve(t, node("a"), ""), Schemes: secure}, "certificate: The port does not speak TLS"},
		"a silent handshake":     {Target{Host: silent.Addr().String(), Schemes: secure}, "port: The connection was accepted, but the TLS handshake has timed out"},
		"a silent program":       {Target{Host: silent.Addr().String(), Schemes: plain}, "proxy: The connection was accepted"},
		"another site":           {Target{Host: serve(t, page, ""), Schemes: plain}, "proxy: Another program responds"},
		"no such path":           {Target{Host: serve(t, status(http.StatusNotFound), ""), Schemes: plain}, "proxy: Another program responds"},
		"a wrong upstream":       {Target{Host: serve(t, status(http.StatusBadGateway), ""), Schemes: plain}, "proxy: A proxy responds with status 502"},
		"a redirect":             {Target{Host: serve(t, http.RedirectHandler("/login", http.StatusFound), ""), Schemes: plain}, `proxy: It redirects to "/login"`},
		"no websockets":          {Target{Host: serve(t, withoutUpgrade(node("a")), ""), Schemes: plain}, "websocket: HTTP works, but a websocket gets status 426"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.target.Instances = append(c.target.Instances, "a", "b")
			if got := describe(Try(t.Context(), c.target)); !strings.HasPrefix(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestUnknownNameIsAFailureOfDNS(t *testing.T) {
	resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("no name server")
	}}

	got := describe(Try(t.Context(), Target{Host: "call.test", Schemes: []string{"https"}, resolver: resolver}))
	if got != "DNS: The name call.test does not resolve." {
		t.Error(got)
	}
}

func TestSilentNameServerIsNoMissingRecord(t *testing.T) {
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}}

	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()

	got := describe(Try(ctx, Target{Host: "call.test", Schemes: []string{"https"}, resolver: resolver}))
	if got != "DNS: The lookup of call.test has timed out." {
		t.Error(got)
	}
}

func TestRequestsCarryNoCredentials(t *testing.T) {
	var mu sync.Mutex
	var paths []string
	host := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		paths = append(paths, r.URL.Path)
		mu.Unlock()

		if r.Header.Get("Authorization") != "" || r.ContentLength != 0 || strings.Contains(r.URL.RawQuery, "the-instance") {
			t.Errorf("%s has %v", r.URL, r.Header)
		}
		node("the-instance").ServeHTTP(w, r)
	}), "")

	result := Try(t.Context(), Target{Host: host, Schemes: []string{"http"}, Instances: []string{"the-instance"}})
	mu.Lock()
	defer mu.Unlock()
	if result.Failure != nil || len(paths) != 2 {
		t.Errorf("%s, after %v", describe(result), paths)
	}
}
