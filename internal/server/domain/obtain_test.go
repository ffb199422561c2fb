package domain

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

func TestFallsBackToHTTPAndWarns(t *testing.T) {
	simulate(t, func(w *world) {
		w.proxied, w.lifetime = true, 3*day
		m, _ := w.start()
		w.expect(m, 1, "TURN over TLS will not work")
		w.pass(2 * day)
		w.expect(m, 2, "TURN over TLS will not work")
		w.set(func() { w.proxied = false })
		w.pass(2 * day)
		w.expect(m, 3, "")
	})
}

func TestAsksAtTheIntervalOfTheCA(t *testing.T) {
	for interval, want := range map[time.Duration]int{0: 8, time.Hour: 48, time.Second: 2880, 30 * day: 2} {
		simulate(t, func(w *world) {
			w.askAfter = interval
			_, stop := w.start()
			w.pass(2 * day)
			if stop(); w.asked != want {
				w.t.Errorf("Retry-After %v: %d requests, want %d", interval, w.asked, want)
			}
		})
	}
}

func TestRenewsInMemoryNearExpiry(t *testing.T) {
	simulate(t, func(w *world) {
		w.lifetime = 12 * time.Hour
		m, _ := w.start()
		must(w.t, os.RemoveAll(w.cfg.ACME.StoragePath))
		must(w.t, os.WriteFile(w.cfg.ACME.StoragePath, nil, 0o600))
		w.pass(9 * time.Hour)
		w.expect(m, 1, "cannot be renewed")
		w.pass(2 * time.Hour)
		w.expect(m, 2, "a restart would lose it")
		w.pass(10 * time.Hour)
		w.expect(m, 3, "a restart would lose it")
		must(w.t, os.Remove(w.cfg.ACME.StoragePath))
		w.pass(time.Minute)
		w.expect(m, 3, "")
	})
}

func TestPeerHostThatTheCertificateLacks(t *testing.T) {
	for host, problem := range map[string]string{
		"all.example.com/path": "is only for", "192.0.2.1:443": "is only for",
		"Call.example.com:443": "", "all.example.com:8443": "", "192.0.2.7": "",
	} {
		simulate(t, func(w *world) {
			w.cfg.PeerHost = host
			m, _ := w.start()
			w.expect(m, 1, problem)
		})
	}
}

// The stored account is damaged, so the CA refuses "replaces" from the new one. Then it limits the rate.
func TestRefusalsOfTheCA(t *testing.T) {
	var mu sync.Mutex
	var requests []string
	ca := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var jws struct{ Payload string }
		_ = json.NewDecoder(r.Body).Decode(&jws)
		payload, _ := base64.RawURLEncoding.DecodeString(jws.Payload)
		w.Header().Set("Replay-Nonce", "nonce")
		w.Header().Set("Content-Type", "application/json")
		refuse := func(request string, status int, kind string) {
			requests = append(requests, request)
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"type":%q}`, kind)
		}
		switch {
		case r.URL.Path == "/account":
			requests = append(requests, "account")
			w.Header().Set("Location", "http://"+r.Host+"/1")
			fmt.Fprint(w, `{"status":"valid"}`)
		case strings.Contains(string(payload), `"replaces"`):
			refuse("replacement", http.StatusForbidden, acme.ProblemTypeUnauthorized)
		case r.URL.Path == "/order":
			w.Header().Set("Retry-After", "20")
			refuse("order", http.StatusTooManyRequests, acme.ProblemTypeRateLimited)
		default:
			fmt.Fprintf(w, `{"newNonce":"%[1]s/nonce","newAccount":"%[1]s/account","newOrder":"%[1]s/order","renewalInfo":"%[1]s/info"}`, "http://"+r.Host)
		}
	}))
	defer ca.Close()
	cfg := settings(t)
	must(t, os.CopyFS(cfg.ACME.StoragePath, os.DirFS("../../../testdata/formats/certificates-1")))
	m, err := newManager(cfg, &acmeCA{directory: ca.URL, transport: ca.Client().Transport}, nil, slog.New(slog.DiscardHandler))
	must(t, err)
	key := filepath.Join(cfg.ACME.StoragePath, m.accounts.base+".key")
	must(t, os.Truncate(key, 0))
	request, _, err := newRequest(name)
	must(t, err)
	_, err = m.ca.issue(t.Context(), order{request: request, replaces: m.certificate().Leaf, accounts: m.accounts})
	mu.Lock()
	defer mu.Unlock()
	if f := diagnose(cfg, err, view{}); f.atLeast != 20*time.Second || !slices.Equal(requests, []string{"account", "replacement", "order"}) {
		t.Errorf("%+v after %v", f, requests)
	}
	_, err = os.Stat(key + ".old")
	must(t, err)
}
