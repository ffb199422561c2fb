package domain

import (
	"context"
	"crypto/x509"
	"fmt"
	"time"
)

const (
	// Let's Encrypt allows five failed validations per hour. Tripling from 15 s makes the
	// sixth attempt after 30 minutes, when two more have been granted.
	firstRetry   = 15 * time.Second
	retryFactor  = 3
	longestRetry = time.Hour
	// freeRetry is the longest interval after failures that count against no rate limit.
	freeRetry = time.Minute
	// earlyRetries bounds the attempts that changed DNS records may trigger between two
	// successes, because some name servers rotate their records.
	earlyRetries = 3

	attemptLimit = 3 * time.Minute
	askLimit     = 30 * time.Second
	askEvery     = 6 * time.Hour // for renewal information, as RFC 9773 §4.3.2 suggests
	// clockEvery bounds a sleep: timers do not follow a clock that is set, or a suspended machine.
	clockEvery = time.Minute
)

// schedule is the state of Run.
type schedule struct {
	due     time.Time     // next attempt
	askAt   time.Time     // next request for renewal information
	backoff time.Duration // last interval; 0 after a success
	inDNS   bool          // other DNS records may fix the last failure
	early   int           // attempts that changed records have triggered
}

// Run obtains the certificate and renews it until ctx ends. The listeners must be serving.
// redirecting says whether the port of FJ_REDIRECT_PORT is among them.
func (m *Manager) Run(ctx context.Context, redirecting bool) {
	// On port 443, validation goes the way that clients will, so a closed port is noticed.
	viaHTTP := redirecting && m.cfg.Port != 443
	var s schedule
	if c := m.certificate(); c != nil {
		s.due = renewalTime(c.Leaf)
	}
	for ctx.Err() == nil {
		switch now := time.Now(); {
		case !now.Before(s.due):
			if f := m.attempt(ctx, viaHTTP); f == nil {
				s = schedule{due: renewalTime(m.certificate().Leaf), askAt: time.Now().Add(askEvery)}
			} else if ctx.Err() == nil {
				m.fail(f, &s)
			}
		case s.backoff == 0 && !now.Before(s.askAt):
			m.ask(ctx, &s)
		default:
			m.sleep(ctx, &s)
		}
	}
}

// renewalTime leaves a third of the lifetime for failures: 30 days of 90.
func renewalTime(c *x509.Certificate) time.Time { return c.NotAfter.Add(-lifetime(c) / 3) }

func lifetime(c *x509.Certificate) time.Duration { return c.NotAfter.Sub(c.NotBefore) }

// ask advances the renewal if the CA wants that, as it does before it revokes a certificate.
func (m *Manager) ask(ctx context.Context, s *schedule) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	s.askAt = time.Now().Add(askEvery)
	at, err := m.ca.renewalTime(ctx, m.certificate())
	if err != nil {
		m.log.Debug("No renewal information from the CA", "error", err)
	} else if !at.IsZero() && at.Before(s.due) {
		s.due = at
	}
}

func (m *Manager) sleep(ctx context.Context, s *schedule) {
	timer := time.NewTimer(min(time.Until(s.due), clockEvery))
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	case <-m.addresses.changed:
		if s.inDNS && s.early < earlyRetries {
			s.early++
			s.due = time.Now()
		}
	}
}

// attempt obtains and stores a certificate.
func (m *Manager) attempt(ctx context.Context, viaHTTP bool) *fault {
	// A certificate that cannot be stored would be requested again at every start.
	if err := m.store.prepare(); err != nil {
		return storageFault(m.cfg, err)
	}
	if m.unsaved == nil { // only Run's goroutine writes it
		if f := m.obtain(ctx, viaHTTP); f != nil {
			return f
		}
	}
	if err := m.store.save(m.unsaved); err != nil {
		return storageFault(m.cfg, err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unsaved = nil
	if leaf := m.current.Leaf; !time.Now().Before(renewalTime(leaf)) {
		return clockFault(leaf)
	}
	m.fault = nil
	m.log.Info(fmt.Sprintf("Obtained a certificate for %s, valid until %s (%s)", m.cfg.Domain, date(m.current.Leaf.NotAfter), m.store.path))
	return nil
}

// obtain puts a new certificate to use.
func (m *Manager) obtain(ctx context.Context, viaHTTP bool) *fault {
	m.log.Info(fmt.Sprintf("Requesting a certificate for %s from %s", m.cfg.Domain, m.cfg.ACME.Directory))
	request, key, err := newRequest(m.cfg.Domain)
	if err != nil {
		return otherFault(err)
	}
	limited, cancel := context.WithTimeout(ctx, attemptLimit)
	defer cancel()
	chain, err := m.ca.issue(limited, request, viaHTTP)
	if err != nil {
		return diagnose(m.cfg, err, m.addresses.observe(ctx))
	}
	file := append(key, chain...)
	pair, err := parse(file, m.cfg.Domain)
	if err != nil {
		f := otherFault(fmt.Errorf("the CA's certificate is unusable: %w", err))
		f.atLeast = longestRetry
		return f
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.current, m.unsaved = pair, file
	return nil
}

// fail reports a failure and schedules the retry.
func (m *Manager) fail(f *fault, s *schedule) {
	m.mu.Lock()
	defer m.mu.Unlock()
	longest := longestRetry
	if f.free {
		longest = freeRetry
	}
	if m.current != nil { // short-lived certificates get several attempts too
		longest = min(longest, max(lifetime(m.current.Leaf)/20, time.Second))
	}
	s.backoff = max(min(max(s.backoff*retryFactor, firstRetry), longest), f.atLeast)
	s.due, s.inDNS = time.Now().Add(s.backoff), f.inDNS
	if m.fault == nil {
		m.since = time.Now()
	}
	m.fault, m.retryAt = f, s.due
	m.failures++
	p := m.problem()
	m.log.Error(p.Text + " " + p.Fix)
}
