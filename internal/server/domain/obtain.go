package domain

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"slices"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

// attempt does what is due: it stores the certificate, or replaces it under the lock.
func (m *Manager) attempt(ctx context.Context, s *schedule) {
	if time.Now().Before(s.renewAt) {
		if f := m.save(); f != nil {
			m.fail(f, s)
		} else {
			s.due, s.backoff = s.renewAt, 0
		}
		return
	}
	// A certificate that cannot be stored is ordered again at every start. Only expiry is worse.
	if err, c := m.store.prepare(), m.certificate(); err != nil && (c == nil || time.Until(c.Leaf.NotAfter) > lifetime(c.Leaf)/6) {
		m.fail(storageFault(m.cfg, err), s)
		return
	}
	name := "issue_cert_" + m.cfg.Domain
	if m.locker.Lock(ctx, name) != nil {
		return
	}
	defer func() { _ = m.locker.Unlock(ctx, name) }() // a lock file that stays becomes stale
	m.reload(s)
	err := m.follow(ctx, s)
	if time.Now().Before(s.due) { // the previous holder has made the attempt
		return
	}
	if err != nil {
		m.fail(&fault{cause: fmt.Sprintf("A newer one cannot be copied from %v.", err), fix: "Check that node and the link to it.", free: true}, s)
		return
	}
	serving := m.group.serving()
	f, failures := m.obtain(ctx, s)
	if f == nil || ctx.Err() != nil {
		return
	}
	s.serving = len(serving)
	if m.fail(f, s); !f.free { // another node may have a working disk or route
		shared := &sharedFailure{ID: rand.Text(), Cause: f.cause, Fix: f.fix, InDNS: f.inDNS, Backoff: s.backoff, Validations: s.validations, Counted: failures, Limited: f.limited, Serving: serving}
		m.group.update(func(own *status) { own.Failure = shared })
	}
}

// obtain orders a certificate, puts it to use and stores it. It also returns the failures that the CA has counted.
func (m *Manager) obtain(ctx context.Context, s *schedule) (f *fault, failures int) {
	m.log.Info(fmt.Sprintf("Requesting a certificate for %s from %s", m.cfg.Domain, m.cfg.ACME.Directory))
	request, key, err := newRequest(m.cfg.Domain)
	if err != nil {
		return otherFault(err), 0
	}
	o := order{request: request, solver: m.challenges, accounts: m.accounts}
	if c := m.certificate(); c != nil {
		o.replaces = c.Leaf
	}

	v := m.addresses.observe(ctx)
	incomplete := m.lacksServers(v)
	result := m.validate(ctx, o, m.challengeTypes(s))
	if result.err == nil {
		return m.adopt(result, key, v, incomplete, s), 0
	}

	explain := func(err error) *fault {
		if failedValidation(err) && incomplete && problemType(err) != acme.ProblemTypeDNS {
			return missingServerFault(m.cfg, err, m.withGroup(v), o.replaces == nil)
		}
		return diagnose(m.cfg, err, m.withGroup(v))
	}
	if result.firstFailure != nil {
		s.validations++
		s.cause = explain(result.firstFailure)
	}

	// If another limit follows a failed validation, the second challenge may be the one that works here.
	f = explain(result.err)
	causedByRetries := followsFailures(result.err) || result.firstFailure == nil
	if f.limited && causedByRetries && s.cause != nil {
		f = f.behind(s.cause)
	}
	if result.failures > 0 {
		s.failed.add(result.failures)
		f.free, f.atLeast = false, max(f.atLeast, s.failed.wait(len(m.challengeTypes(s)), o.replaces))
	}
	return f, result.failures
}

// adopt puts an issued certificate to use, and stores it. incomplete says that a DNS record may have had no server.
func (m *Manager) adopt(issued validation, key []byte, v view, incomplete bool, s *schedule) *fault {
	file := slices.Concat(key, issued.chain)
	pair, err := parse(file, m.cfg.Domain)
	if err != nil {
		f := otherFault(fmt.Errorf("the CA's certificate is unusable: %w", err))
		f.atLeast = longestRetry
		return f
	}
	// With a record that may have no server, it is chance which challenge succeeds.
	unknown := len(m.withGroup(v).foreign())
	byChance := unknown > 0 && unknown < len(v.records) || incomplete && m.cfg.MediaFollowsDomain()
	if issued.challenge == acme.ChallengeTypeHTTP01 && m.cfg.Port == 443 && !byChance {
		m.notices.set(noticeOnlyHTTP, onlyHTTPNotice(m.cfg))
	} else {
		m.notices.set(noticeOnlyHTTP, nil)
	}
	m.use(pair, file, s)
	f := m.save()
	m.announce()
	if isDue(pair.Leaf) {
		return clockFault(pair.Leaf)
	}
	if f == nil {
		m.log.Info(fmt.Sprintf("Obtained a certificate for %s, valid until %s (%s)", m.cfg.Domain, date(pair.Leaf.NotAfter), m.store.path))
	}
	return f
}

// challengeTypes starts with port 443 where clients use it, so that a fault there is noticed.
func (m *Manager) challengeTypes(s *schedule) []string {
	const alpn, http = acme.ChallengeTypeTLSALPN01, acme.ChallengeTypeHTTP01
	switch {
	case !m.redirecting:
		return []string{alpn}
	case m.optional && publicPort(m.cfg) == httpsPort: // the validation then proves that clients can use the address
		return []string{alpn}
	case m.cfg.Port != 443:
		return []string{http, alpn}
	case s.validations > 0 && s.validations <= singleRetries:
		return []string{alpn}
	}
	return []string{alpn, http}
}

// validation is the outcome of an attempt's orders.
type validation struct {
	chain     []byte
	challenge string
	err       error

	failures     int   // that count against the CA's limits
	firstFailure error // of those in which the CA did not reach this process
}

// validate places one order per type of challenge, until one succeeds. If all validations fail,
// the error is the first one's.
func (m *Manager) validate(ctx context.Context, o order, types []string) (v validation) {
	ctx, cancel := context.WithTimeout(ctx, attemptLimit)
	defer cancel()
	for _, o.challenge = range types {
		v.challenge = o.challenge
		v.chain, v.err = m.ca.issue(ctx, o)
		if countsAsFailure(v.err) {
			v.failures++
		}

		failed := failedValidation(v.err)
		if failed && v.firstFailure == nil {
			v.firstFailure = v.err
		}
		anotherMayWork := notOffered(v.err) || (failed && problemType(v.err) != acme.ProblemTypeDNS)
		if !anotherMayWork {
			return v
		}
	}

	v.err = cmp.Or(v.firstFailure, v.err)
	return v
}

// use serves a certificate from now on, and schedules its renewal.
func (m *Manager) use(pair *tls.Certificate, file []byte, s *schedule) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// One that is due already keeps the backoff, or nodes with wrong clocks would order in turns.
	if at := renewalTime(pair.Leaf); !isDue(pair.Leaf) {
		*s = schedule{due: at, renewAt: at, askAt: time.Now().Add(shortestAsk)}
		if m.current != nil && !isDue(m.current.Leaf) { // a CA that always advises renewal must not cause a loop
			s.notBefore = time.Now().Add(askEvery)
		}
	}
	m.current, m.file, m.unsaved = pair, file, true
}

func (m *Manager) save() *fault {
	if err := m.store.save(m.file); err != nil { // only Run's goroutine writes m.file
		return storageFault(m.cfg, err)
	}
	m.saved()
	return nil
}

func (m *Manager) saved() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.unsaved = false; !isDue(m.current.Leaf) {
		m.fault = nil
	}
}
