package domain

import (
	"context"
	"crypto/x509"
	"fmt"
	"time"
)

const (
	// The CA allows few failed validations (see validationBurst). The first attempt uses two, so the next
	// singleRetries attempts try one challenge only.
	singleRetries = 3
	firstRetry    = 15 * time.Second
	retryFactor   = 3
	longestRetry  = time.Hour
	// freeRetry is the longest interval after failures that count against no rate limit.
	freeRetry = time.Minute
	// retriesPerLifetime gives the short-lived certificates of a private CA several attempts too.
	retriesPerLifetime = 20
	// earlyRetries bounds the attempts that new DNS records or nodes may trigger between two
	// successes, because some name servers rotate their records.
	earlyRetries = 3

	attemptLimit = 3 * time.Minute
	askLimit     = 30 * time.Second
	// The default interval for renewal information, and the bounds of the CA's (RFC 9773 §4.3.2).
	askEvery    = 6 * time.Hour
	shortestAsk = time.Minute
	longestAsk  = 24 * time.Hour

	// Before its first order, a node waits for other nodes, which may have a certificate: joinWait
	// if it has links, aloneWait if not, and serversWait while a DNS record lacks a server.
	joinWait    = 2 * time.Second
	aloneWait   = 8 * time.Second
	serversWait = 30 * time.Second
	pollEvery   = time.Second
	// clockEvery bounds a sleep: timers do not follow a clock that is set, or a suspended machine.
	clockEvery = time.Minute
)

// schedule is the state of Run.
type schedule struct {
	due         time.Time     // next attempt
	renewAt     time.Time     // before it, an attempt only stores the certificate
	askAt       time.Time     // next request for renewal information
	notBefore   time.Time     // earliest renewal that the CA can ask for
	backoff     time.Duration // last interval; 0 after a success
	inDNS       bool          // other DNS records or more nodes may fix the last failure
	early       int           // attempts that they have triggered
	validations int           // attempts whose validation failed
	serving     int           // other nodes that took part in the last attempt

	failed failedValidations
	cause  *fault // the last one that counted against a rate limit, and so may have led to it
}

func (s *schedule) retryEarly() {
	if s.inDNS && s.early < earlyRetries {
		s.early++
		s.due, s.validations = time.Now(), 0
	}
}

// Run obtains the certificate and renews it until ctx ends. The listeners must be serving.
// redirecting says whether the port of FJ_REDIRECT_PORT is among them.
func (m *Manager) Run(ctx context.Context, redirecting bool) {
	m.redirecting = redirecting
	var s schedule
	if c := m.certificate(); c != nil {
		s.due, s.renewAt = renewalTime(c.Leaf), renewalTime(c.Leaf)
	}
	m.join(ctx, &s)
	for checked := (time.Time{}); ctx.Err() == nil; {
		switch now := time.Now(); {
		case now.Sub(checked) >= clockEvery:
			checked = now
			if !m.optional {
				m.notices.set(noticePeerHost, peerHostNotice(ctx, m.cfg, m.addresses))
			}
		case !now.Before(s.due):
			m.attempt(ctx, &s)
		case s.backoff == 0 && !now.Before(s.askAt):
			m.reload(&s)
			m.ask(ctx, &s)
		default:
			m.sleep(ctx, &s)
		}
	}
}

// join tells the group that this node serves, and delays an order that is due while the cluster forms.
func (m *Manager) join(ctx context.Context, s *schedule) {
	if m.group.cluster == nil {
		return
	}
	began, v := time.Now(), m.addresses.observe(ctx)
	m.group.update(func(own *status) { own.Serving, own.Addresses = true, v.own })
	m.watch(ctx, s)
	for logged := false; ctx.Err() == nil && !time.Now().Before(s.due); m.sleep(ctx, s) {
		wait := joinWait
		if m.lacksServers(v) {
			wait = serversWait
		} else if len(m.group.cluster.Others()) == 0 {
			wait = aloneWait
		}
		if time.Since(began) >= wait {
			return
		}
		if !logged {
			logged = true
			m.log.Info(fmt.Sprintf("Waiting up to %v for other nodes that serve %s, before ordering a certificate", wait, m.cfg.Domain))
		}
	}
}

func isDue(c *x509.Certificate) bool { return !time.Now().Before(renewalTime(c)) }

// renewalTime leaves a third of the lifetime for failures: 30 days of 90. A certificate for an address
// lasts only 160 hours, so it leaves half.
func renewalTime(c *x509.Certificate) time.Time {
	if len(c.IPAddresses) > 0 && len(c.DNSNames) == 0 {
		return c.NotAfter.Add(-lifetime(c) / 2)
	}
	return c.NotAfter.Add(-lifetime(c) / 3)
}

func lifetime(c *x509.Certificate) time.Duration { return c.NotAfter.Sub(c.NotBefore) }

// ask advances the renewal if the CA wants that, as it does before it revokes a certificate.
func (m *Manager) ask(ctx context.Context, s *schedule) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	s.askAt = time.Now().Add(askEvery)
	info, err := m.ca.renewalInfo(ctx, m.certificate().Leaf)
	if err != nil {
		m.log.Debug("No renewal information from the CA", "error", err)
		return
	}
	if info.RetryAfter != nil {
		s.askAt = time.Now().Add(min(max(time.Until(*info.RetryAfter), shortestAsk), longestAsk))
	}
	at := info.SelectedTime
	if !at.IsZero() && at.Before(s.notBefore) {
		at = s.notBefore
	}
	if !at.IsZero() && at.Before(s.due) {
		s.due, s.renewAt = at, at
	}
}

func (m *Manager) sleep(ctx context.Context, s *schedule) {
	wait := clockEvery
	awaitsFile := m.certificate() == nil && !m.optional
	if left := time.Until(s.due); m.group.cluster != nil || awaitsFile || left <= 0 {
		wait = pollEvery
	}
	for _, at := range []time.Time{s.due, s.askAt} {
		if left := time.Until(at); left > 0 {
			wait = min(wait, left)
		}
	}
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return
	case <-timer.C:
	case <-m.group.news:
	case <-m.addresses.changed:
		s.retryEarly()
	}
	m.watch(ctx, s)
}

// watch reacts to what other nodes have done.
func (m *Manager) watch(ctx context.Context, s *schedule) {
	if m.certificate() == nil {
		m.reload(s)
	}
	if m.group.cluster == nil {
		return
	}
	m.group.refresh(ctx)
	if err := m.follow(ctx, s); err != nil { // attempt reports it when a certificate is due
		m.log.Debug("The newer certificate of another node cannot be copied", "error", err)
	}
	if serving := len(m.group.serving()); s.inDNS && serving > s.serving {
		if s.serving = serving; !m.lacksServers(m.addresses.observe(ctx)) {
			s.retryEarly()
		}
	}
}

// fail reports a failure and schedules the retry.
func (m *Manager) fail(f *fault, s *schedule) {
	m.mu.Lock()
	defer m.mu.Unlock()
	longest := longestRetry
	if f.free {
		longest = freeRetry
	}
	if m.current != nil {
		longest = min(longest, max(lifetime(m.current.Leaf)/retriesPerLifetime, time.Second))
	}
	s.backoff = max(min(max(s.backoff*retryFactor, firstRetry), longest), f.atLeast)
	if f.exactly > 0 {
		s.backoff = f.exactly
	}
	if !f.free && !f.limited {
		s.cause = f
	}
	s.due, s.inDNS = time.Now().Add(s.backoff), f.inDNS
	if m.fault == nil {
		m.since = time.Now()
	}
	m.fault, m.retryAt = f, s.due
	m.failures++
	p := m.problem()
	if m.optional {
		m.log.Warn(p.Text + " " + p.Fix)
	} else {
		m.log.Error(p.Text + " " + p.Fix)
	}
}
