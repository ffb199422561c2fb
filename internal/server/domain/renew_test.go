package domain

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/fjord-media/fjord/internal/config"
)

const (
	day  = 24 * time.Hour
	name = "call.example.com"
)

func addrs(text string) (list []netip.Addr) {
	for field := range strings.FieldsSeq(text) {
		list = append(list, netip.MustParseAddr(field))
	}
	return list
}

func settings(t *testing.T, more ...string) config.Config {
	t.Helper()
	cfg, _, err := config.Load(config.Env(map[string]string{
		"FJ_DOMAIN": name, "FJ_SERVER_API_TOKEN": "secret", "FJ_ACME_DIRECTORY": "https://ca.example.com/dir", "FJ_RESOURCES_BASE_PATH": t.TempDir(),
	}), more)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// world is a CA, a name server and a machine on simulated time.
type world struct {
	t   *testing.T
	cfg config.Config

	mu         sync.Mutex
	refusal    error
	skew       time.Duration // of the CA's clock
	advice     time.Time
	orders     []time.Time // the first of each attempt
	challenges []string
	proxied    bool // only HTTP-01 succeeds
	lifetime   time.Duration
	askAfter   time.Duration
	asked      int
	onIssue    func()
	records    []netip.Addr
	own        []netip.Addr
	limits     failureLimits
}

func simulate(t *testing.T, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // until certmagic stops refreshing its lock files
		f(&world{t: t, lifetime: 90 * day, cfg: settings(t), records: addrs("192.0.2.1"), own: addrs("192.0.2.1")})
	})
}

func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (w *world) ordered() (n int) {
	w.set(func() { n = len(w.orders) })
	return n
}

func (w *world) issue(_ context.Context, o order) ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if o.challenge == acme.ChallengeTypeTLSALPN01 {
		w.orders = append(w.orders, time.Now())
	}
	if err := w.limits.refusal(); err != nil {
		return nil, err
	}

	chain, err := w.validate(o)
	w.limits.count(err)
	return chain, err
}

func (w *world) validate(o order) ([]byte, error) {
	request := o.request
	w.challenges = append(w.challenges, o.challenge)
	if w.proxied && o.challenge == acme.ChallengeTypeTLSALPN01 {
		return nil, closedPort
	}
	if w.refusal != nil {
		return nil, w.refusal
	}
	if w.onIssue != nil {
		w.onIssue()
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	now := time.Now().Add(w.skew)
	template := &x509.Certificate{DNSNames: request.DNSNames, IPAddresses: request.IPAddresses, NotBefore: now, NotAfter: now.Add(w.lifetime)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, request.PublicKey, key)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), err
}

func (w *world) renewalInfo(context.Context, *x509.Certificate) (info acme.RenewalInfo, err error) {
	w.set(func() {
		w.asked++
		if info.SelectedTime = w.advice; w.askAfter > 0 {
			info.RetryAfter = new(time.Now().Add(w.askAfter))
		}
	})
	return info, nil
}

// start runs a node until stop, or the end of the test.
func (w *world) start() (m *Manager, stop func()) {
	log := slog.New(slog.DiscardHandler)
	ctx, cancel := context.WithCancel(w.t.Context())
	a := resolve(ctx, w.cfg, func(context.Context, string) (list []netip.Addr, err error) {
		w.set(func() { list = w.records })
		return list, nil
	}, func() []netip.Addr { return w.own })
	m, err := newManager(w.cfg, w, a, log)
	if err != nil {
		w.t.Fatal(err)
	}
	var all sync.WaitGroup
	all.Go(func() { m.Run(ctx, true) })
	all.Go(func() { a.Run(ctx) })
	stop = func() { cancel(); all.Wait() }
	w.t.Cleanup(stop)
	synctest.Wait()
	return m, stop
}

// expect checks the number of orders so far, and the problem; "" stands for none.
func (w *world) expect(m *Manager, orders int, problem string) {
	w.t.Helper()
	if got := w.ordered(); got != orders {
		w.t.Errorf("%d orders, want %d", got, orders)
	}
	list := m.Problems()
	if (len(list) == 0) != (problem == "") || problem != "" && !strings.Contains(list[0].Text, problem) {
		w.t.Errorf("problems %+v, want %q", list, problem)
	}
}

func served(t *testing.T, m *Manager) []byte {
	t.Helper()
	c, err := m.Config().GetCertificate(&tls.ClientHelloInfo{ServerName: name})
	if err != nil {
		t.Fatal(err)
	}
	return c.Certificate[0]
}

var closedPort = acme.Problem{Type: acme.ProblemTypeConnection, Resource: acme.Authorization{}}

func TestRenewsWithAThirdLeftAcrossRestarts(t *testing.T) {
	simulate(t, func(w *world) {
		m, stop := w.start()
		first := served(w.t, m)
		w.pass(30 * day)
		stop()
		m, _ = w.start()
		w.pass(30*day - time.Minute)
		if w.expect(m, 1, ""); !bytes.Equal(served(w.t, m), first) {
			w.t.Error("the stored certificate is not in use")
		}
		w.pass(time.Minute)
		if w.expect(m, 2, ""); bytes.Equal(served(w.t, m), first) {
			w.t.Error("the renewed certificate is not in use")
		}
	})
}

func TestFailedRenewalShowsAMonthBeforeExpiry(t *testing.T) {
	simulate(t, func(w *world) {
		m, _ := w.start()
		w.set(func() { w.refusal = closedPort })
		w.pass(60 * day)
		if w.expect(m, 2, "cannot be renewed, and expires at"); m.Ready() != nil {
			w.t.Errorf("with a valid certificate: %v", m.Ready())
		}
		if w.pass(31 * day); m.Ready() == nil {
			w.t.Error("ready with an expired certificate")
		}
		before := w.ordered()
		w.set(func() { w.refusal = nil })
		w.pass(day)
		if w.expect(m, before+1, ""); m.Ready() != nil {
			w.t.Error(m.Ready())
		}
	})
}

func TestBackoff(t *testing.T) {
	const s = time.Second
	for what, c := range map[string]struct {
		refusal error
		want    []time.Duration
	}{
		"validation":  {closedPort, []time.Duration{15 * s, 45 * s, 11 * time.Minute, 33 * time.Minute, time.Hour, time.Hour}},
		"rate limit":  {acme.Problem{Type: acme.ProblemTypeRateLimited}, []time.Duration{time.Hour, time.Hour}},
		"Retry-After": {retryAfterError{error: acme.Problem{Type: acme.ProblemTypeRateLimited}, wait: 20 * s}, []time.Duration{20 * s, 60 * s, 180 * s}},
		"no network":  {unreachableCA, []time.Duration{15 * s, 45 * s, time.Minute, time.Minute}},
	} {
		simulate(t, func(w *world) {
			w.refusal = c.refusal
			_, stop := w.start()
			w.pass(3 * time.Hour)
			stop()
			for i, want := range c.want {
				if got := w.orders[i+1].Sub(w.orders[i]); got != want {
					w.t.Errorf("%s: retry %d after %v, want %v", what, i+1, got, want)
				}
			}
		})
	}
}

func TestChangedRecordsTriggerAFewRetries(t *testing.T) {
	simulate(t, func(w *world) {
		w.refusal, w.records = closedPort, addrs("192.0.2.9")
		m, _ := w.start()
		w.pass(31 * time.Minute)
		w.expect(m, 4, "DNS points elsewhere")
		for i := range 10 {
			w.set(func() { w.records = []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, byte(10 + i)})} })
			w.pass(unsettledEvery)
		}
		w.expect(m, 4+earlyRetries, "DNS points elsewhere")
	})
}

func TestRenewsEarlyWhenTheCAAsks(t *testing.T) {
	simulate(t, func(w *world) {
		w.advice = time.Now().Add(10 * day)
		m, _ := w.start()
		w.pass(10*day - time.Second)
		w.expect(m, 1, "")
		w.pass(time.Hour)
		w.expect(m, 2, "")
	})
}

func TestWrongClockDoesNotExhaustTheRateLimit(t *testing.T) {
	simulate(t, func(w *world) {
		w.skew = -365 * day
		m, _ := w.start()
		w.pass(7 * day)
		w.expect(m, 4, "but it is")
	})
}

func TestOrdersNothingThatCannotBeStored(t *testing.T) {
	simulate(t, func(w *world) {
		must(w.t, os.WriteFile(w.cfg.ACME.StoragePath, nil, 0o600))
		m, _ := w.start()
		w.pass(time.Hour)
		w.expect(m, 0, "The storage is not writable")
		must(w.t, os.Remove(w.cfg.ACME.StoragePath))
		w.pass(time.Minute)
		w.expect(m, 1, "")
	})
}

func TestUsesACertificateThatItCannotStoreYet(t *testing.T) {
	simulate(t, func(w *world) {
		path := newStore(w.cfg).path
		w.onIssue = func() { must(w.t, os.Mkdir(path, 0o700)) }
		m, stop := w.start()
		w.pass(time.Hour)
		if w.expect(m, 1, "a restart would lose it"); m.Ready() != nil {
			w.t.Error(m.Ready())
		}
		must(w.t, os.Remove(path))
		w.pass(time.Minute)
		stop()
		m, _ = w.start()
		w.expect(m, 1, "")
	})
}

func TestReplacesWhatDoesNotFit(t *testing.T) {
	for what, change := range map[string]func(w *world){
		"truncated":  func(w *world) { must(w.t, os.Truncate(newStore(w.cfg).path, 300)) },
		"another CA": func(w *world) { w.cfg.ACME.Directory += "/production" },
		"another name": func(w *world) {
			old := newStore(w.cfg).path
			w.cfg.Domain = "n2.example.com"
			must(w.t, os.Rename(old, newStore(w.cfg).path))
		},
	} {
		t.Run(what, func(t *testing.T) {
			simulate(t, func(w *world) {
				_, stop := w.start()
				stop()
				change(w)
				m, _ := w.start()
				w.expect(m, 2, "")
				if files, _ := os.ReadDir(filepath.Dir(m.store.path)); len(files) != 1 {
					w.t.Errorf("the folder has %v", files)
				}
			})
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
