package domain

import (
	"crypto/x509"
	"errors"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

// Let's Encrypt has two limits on the failed validations of a name or address. It refuses orders after five,
// and allows one more every 12 minutes. After 1,152 in a row, less one a day, it pauses the name until
// its owner opens a link. An attempt has up to two validations.
const (
	validationBurst  = 5
	validationRefill = 12 * time.Minute
	// spareValidations are left for a restart, which tries at once.
	spareValidations = 1
)

// retryInterval is the least time between attempts whose validations have failed for that long. The stages
// use about 960 of the 1,152, and the last one no more than are forgiven.
func retryInterval(failing time.Duration) time.Duration {
	const day = 24 * time.Hour
	switch {
	case failing < day:
		return 0
	case failing < 30*day:
		return 6*time.Hour - attemptLimit
	case failing < 2*366*day:
		return day - attemptLimit
	}
	return 2 * day
}

// failedValidations is what the CA has counted since the last certificate, as far as this run knows.
type failedValidations struct {
	since      time.Time // the first one; zero if there is none
	refilledAt time.Time // when the CA allows a whole burst again
}

func (v *failedValidations) add(n int) {
	if n == 0 {
		return
	}

	now := time.Now()
	if v.since.IsZero() {
		v.since = now
	}
	if v.refilledAt.Before(now) {
		v.refilledAt = now
	}
	v.refilledAt = v.refilledAt.Add(time.Duration(n) * validationRefill)
}

// wait is the least time until an attempt with that many validations. current may be nil.
func (v *failedValidations) wait(validations int, current *x509.Certificate) time.Duration {
	unneeded := validationBurst - validations - spareValidations
	refill := time.Until(v.refilledAt) - time.Duration(unneeded)*validationRefill
	interval := retryInterval(time.Since(v.since))
	if current == nil {
		return max(interval, refill)
	}

	if left := time.Until(current.NotAfter); left > 0 { // a late repair still comes before the expiry
		interval = min(interval, left/2)
	}
	return max(interval, min(refill, lifetime(current)/retriesPerLifetime))
}

// countsAsFailure reports whether the CA has given up an authorization, which both limits count.
func countsAsFailure(err error) bool {
	p, _ := errors.AsType[acme.Problem](err)
	_, validating := p.Resource.(acme.Authorization)
	return validating
}

// isPause recognizes the second limit. Only the text tells Let's Encrypt's limits apart.
func isPause(p acme.Problem) bool {
	return p.Type == acme.ProblemTypeRateLimited && strings.Contains(p.Detail, "/unpause")
}

// followsFailures reports whether the CA refuses an order because of one of the two limits.
func followsFailures(err error) bool {
	p, _ := errors.AsType[acme.Problem](err)
	return isPause(p) || (p.Type == acme.ProblemTypeRateLimited && strings.Contains(p.Detail, "failed authorizations"))
}
