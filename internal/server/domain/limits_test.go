package domain

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/fjord-media/fjord/internal/testkit"
)

// failureLimits models Let's Encrypt's two limits on failed validations as token buckets.
type failureLimits struct {
	hourly, inARow float64 // tokens that are used
	at             time.Time
	paused         bool
	refused        int
}

var unpauseLink = "https://portal.example.com/sfe/v1/unpause?jwt=" + strings.Repeat("x", 700)

func (l *failureLimits) refill() {
	passed := time.Since(l.at)
	l.hourly, l.inARow, l.at = max(l.hourly-passed.Minutes()/12, 0), max(l.inARow-passed.Hours()/24, 0), time.Now()
}

// refusal is the response to a new order, or nil.
func (l *failureLimits) refusal() error {
	const rounding = 1e-9
	l.refill()
	switch {
	case l.paused:
		l.refused++
		return acme.Problem{Type: acme.ProblemTypeRateLimited, Detail: "Your account is paused for this name. Please visit: " + unpauseLink}
	case l.hourly > 4+rounding:
		l.refused++
		problem := acme.Problem{Type: acme.ProblemTypeRateLimited, Detail: "too many failed authorizations (5) in the last 1h0m0s"}
		return retryAfterError{error: problem, wait: time.Duration((l.hourly - 4) * float64(12*time.Minute))}
	}
	return nil
}

func (l *failureLimits) count(err error) {
	problem, _ := errors.AsType[acme.Problem](err)
	switch {
	case err == nil:
		l.inARow = 0
	case problem.Resource != nil:
		l.hourly++
		l.inARow++
		l.paused = l.inARow > 1152
	}
}

// attempts makes a Manager's attempts when they are due. Run would also look for a stored file each
// second, which takes too long for years.
type attempts struct {
	*world
	m *Manager
	s schedule
}

func (w *world) attempts() *attempts {
	records := func(context.Context, string) ([]netip.Addr, error) { return w.records, nil }
	m, err := newManager(w.cfg, w, resolve(w.t.Context(), w.cfg, records, func() []netip.Addr { return w.own }), slog.New(slog.DiscardHandler))
	must(w.t, err)
	m.redirecting = true
	return &attempts{world: w, m: m}
}

// next makes the next attempt, and returns how long it has waited for it.
func (a *attempts) next() time.Duration {
	waited := max(time.Until(a.s.due), 0)
	time.Sleep(waited)
	a.m.attempt(a.t.Context(), &a.s)
	return waited
}

func (a *attempts) message() string {
	for _, p := range a.m.Problems() {
		return p.Text + " " + p.Fix
	}
	return ""
}

func (a *attempts) says(texts ...string) {
	a.t.Helper()
	for _, text := range texts {
		if !strings.Contains(a.message(), text) {
			a.t.Fatalf("%q lacks %q", a.message(), text)
		}
	}
}

// A repair takes effect at the next attempt, or at a restart if the CA would take an order then.
// All causes share one schedule, so only the long form follows each for years.
func TestYearsOfFailuresPauseNothing(t *testing.T) {
	caa := acme.Problem{Type: acme.ProblemTypeCAA, Resource: acme.Authorization{}}
	for what, c := range map[string]struct {
		flags   string
		address bool
		renewal bool
		refusal error
		says    string
		years   time.Duration
		always  bool // also in the short form
	}{
		"name":         {refusal: closedPort, says: "Open TCP port 443", years: 4, always: true},
		"renewal":      {renewal: true, refusal: closedPort, says: "Open TCP port 443", years: 2},
		"address":      {address: true, renewal: true, refusal: closedPort, says: "Open TCP port 443", years: 2},
		"another port": {flags: "--port=8443", refusal: closedPort, says: "forward TCP port 443", years: 2},
		"CAA":          {refusal: caa, says: "CAA records", years: 2},
	} {
		t.Run(what, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.cfg = settings(w.t, strings.Fields(c.flags)...)
				if c.address {
					w.cfg.Domain, w.lifetime = "192.0.2.1", 160*time.Hour
				}

				a := w.attempts()
				if c.renewal {
					a.next()
				}
				w.refusal = c.refusal
				a.next()

				lasts := c.years * 365 * day
				if !c.always && !testkit.Soak() {
					lasts = 45 * day // past the first change of the schedule
				}
				for began := time.Now(); time.Since(began) < lasts; {
					a.says(c.says)
					if err := w.limits.refusal(); err != nil {
						w.t.Fatalf("after %v, a restart would get %v", time.Since(began), err)
					}

					failing := time.Since(began)
					waited := a.next()
					if (failing < 30*day && waited > 6*time.Hour) || (failing < 2*365*day && waited > day) {
						w.t.Fatalf("after %v, a repair waits for %v", failing, waited)
					}
				}

				w.refusal = nil
				a.next()
				if a.m.Ready() != nil || w.limits.refused > 0 {
					w.t.Errorf("%d orders were refused: %s", w.limits.refused, a.message())
				}
			})
		})
	}
}

func TestRestartAfterARepairGetsACertificateAtOnce(t *testing.T) {
	for _, after := range []time.Duration{time.Second, 2 * time.Minute, 5 * time.Minute, 13 * time.Minute, 50 * time.Minute} {
		simulate(t, func(w *world) {
			w.refusal = closedPort
			_, stop := w.start()
			w.pass(after)
			stop()

			w.refusal = nil
			if m, _ := w.start(); m.Ready() != nil {
				w.t.Errorf("after %v: %v", after, m.Problems())
			}
		})
	}
}

func TestLateRepairComesBeforeTheExpiry(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.attempts()
		a.next()
		expiry := a.m.certificate().Leaf.NotAfter

		w.refusal = closedPort
		for time.Until(expiry) > 2*time.Hour {
			a.next()
		}
		if time.Until(a.s.due) > time.Until(expiry) {
			w.t.Errorf("the next attempt is at %v, and the certificate expires at %v", a.s.due, expiry)
		}
	})
}

// Restarts use up what the CA allows. The message then has the limit too, but its fix is the port.
func TestRateLimitDoesNotHideTheClosedPort(t *testing.T) {
	simulate(t, func(w *world) {
		w.refusal = closedPort
		var a *attempts
		for range 3 {
			a = w.attempts()
			a.next()
		}
		a.says("Port 443 is closed", "too many failed authorizations", "Open TCP port 443")

		// The next order of that run is refused too, because another run has come first.
		time.Sleep(time.Until(a.s.due) - time.Second)
		w.limits.refill()
		w.limits.hourly = 5
		a.next()
		a.says("Port 443 is closed", "too many failed authorizations", "Open TCP port 443")

		fresh := w.attempts()
		fresh.next()
		fresh.says("Earlier validations have failed", "Open TCP port 443")

		w.refusal = nil
		if waited := fresh.next(); fresh.m.Ready() != nil || waited > 12*time.Minute {
			w.t.Errorf("after %v: %s", waited, fresh.message())
		}
	})
}

func TestPauseHasItsWholeLink(t *testing.T) {
	simulate(t, func(w *world) {
		w.refusal = closedPort
		a := w.attempts()
		a.next()

		w.limits.paused = true
		for _, run := range []*attempts{a, w.attempts()} {
			run.next()
			run.says(unpauseLink+`"`, "Open TCP port 443", "open the link")
			if strings.Contains(run.message(), "Wait for") {
				w.t.Error(run.message())
			}
		}
	})
}

func TestOtherLimitKeepsTheFaultThatLedToIt(t *testing.T) {
	limit := acme.Problem{Type: acme.ProblemTypeRateLimited, Detail: "too many certificates"}
	simulate(t, func(w *world) {
		w.skew = -365 * day
		a := w.attempts()
		a.next()

		w.refusal = limit
		for range 2 {
			a.next()
			a.says("Set this machine's clock", "too many certificates")
		}
	})

	// Here the failed validation is no fault: only port 80 reaches this server.
	simulate(t, func(w *world) {
		w.proxied, w.refusal = true, limit
		a := w.attempts()
		a.next()
		a.says("Wait for the rate limit")
	})
}

// The first order of each attempt fails its validation, and the second does not reach the CA.
func TestOtherFaultsDoNotHurryFailedValidations(t *testing.T) {
	simulate(t, func(w *world) {
		w.proxied, w.refusal = true, fmt.Errorf("order: %w", unreachableCA)
		a := w.attempts()
		for began := time.Now(); time.Since(began) < 3*day; {
			a.next()
		}
		if w.limits.refused > 0 || len(w.orders) > 50 {
			w.t.Errorf("%d attempts, and %d refusals", len(w.orders), w.limits.refused)
		}
	})
}

func TestShortLivedCertificateIsRetriedSoon(t *testing.T) {
	simulate(t, func(w *world) {
		w.lifetime = 20 * time.Minute
		a := w.attempts()
		a.next()

		w.refusal = closedPort
		a.next()
		for range 3 { // as many as this CA allows
			if waited := a.next(); waited > time.Minute {
				w.t.Errorf("a retry after %v", waited)
			}
		}
	})
}
