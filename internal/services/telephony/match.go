package telephony

import (
	"cmp"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/component/sip"
)

// Statuses of SIP.
const (
	statusForbidden    = 403
	statusNotFound     = 404
	statusChallenge    = 407
	statusUnacceptable = 488
	statusBusy         = 486
	statusUnavailable  = 503
)

// A trunk may have failureBurst wrong PINs, and an address as many wrong passwords. One more is allowed
// in each failurePeriod.
const (
	failureBurst  = 30
	failurePeriod = 2 * time.Second
	maxFailures   = 10_000
)

// failures has a rate limit for each trunk and address that has had one lately.
type failures struct {
	mu     sync.Mutex
	limits map[string]*rate.Limiter
}

// attempt runs try unless a key is at its limit, and counts its failure.
func (f *failures) attempt(key string, try func() (failed bool)) (allowed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	limit := f.limits[key]
	if limit != nil && limit.Tokens() < 1 {
		return false
	}
	if !try() {
		return true
	}
	if limit == nil {
		if f.limits == nil || len(f.limits) == maxFailures {
			f.limits = map[string]*rate.Limiter{}
		}
		limit = rate.NewLimiter(rate.Every(failurePeriod), failureBurst)
		f.limits[key] = limit
	}
	return limit.Allow()
}

// admits reports whether a trunk takes calls from a caller and its host.
func (s *Service) admits(t Trunk, i *sip.Invite) bool {
	listed := slices.ContainsFunc(t.networks(), func(p netip.Prefix) bool { return p.Contains(i.Source) })
	return allows(t.AllowedCallers, i.From) && (listed || t.Register && s.registrar.delivers(t, i) || !t.Register && len(t.AllowedAddresses) == 0)
}

// calledNumber is that of the Request-URI, unless only that of the To header is in one of the rules.
// They differ in a forwarded call, whose To header has the number that was dialed first.
func calledNumber(i *sip.Invite, rules []Rule) string {
	for _, called := range i.To {
		if slices.ContainsFunc(rules, func(r Rule) bool { return sharesNumber(r.Numbers, []string{called}) }) {
			return called
		}
	}
	return i.To[0]
}

// trunkOf returns the trunk of a call, or the status and the cause of its refusal. A trunk without
// numbers takes only those that no other has, so that it cannot replace another one's password.
func (s *Service) trunkOf(i *sip.Invite) (_ Trunk, status int, cause string) {
	trunks := slices.DeleteFunc(s.trunksFor(i), func(t Trunk) bool { return !s.admits(t, i) })
	if len(trunks) == 0 {
		return Trunk{}, statusNotFound, "no trunk matches its numbers and its address"
	}
	registered := slices.DeleteFunc(slices.Clone(trunks), func(t Trunk) bool { return !t.Register })
	if len(registered) > 0 { // a registrar answers no challenge
		return s.registrar.choose(registered, i), 0, ""
	}
	at, tried := -1, false
	allowed := s.failures.attempt(i.Source.String(), func() bool {
		at = slices.IndexFunc(trunks, func(t Trunk) (proven bool) {
			proven, tried = i.Proves(t.Username, t.Password)
			return proven && t.Password != ""
		})
		if at < 0 {
			at = slices.IndexFunc(trunks, func(t Trunk) bool { return t.Password == "" })
		}
		return at < 0 && tried
	})
	switch {
	case !allowed:
		return Trunk{}, statusForbidden, "its address has sent too many wrong passwords"
	case at >= 0:
		return trunks[at], 0, ""
	case tried:
		return Trunk{}, statusForbidden, "its password is wrong"
	}
	return Trunk{}, statusChallenge, ""
}

// rulesOf lists the rules that a call matches, the most specific first.
func (s *Service) rulesOf(trunk Trunk, i *sip.Invite) []Rule {
	rules := slices.DeleteFunc(s.rulesFor(trunk, i), func(r Rule) bool {
		return len(r.TrunkIDs) > 0 && !slices.Contains(r.TrunkIDs, trunk.ID) || !allows(r.Callers, i.From)
	})
	called := calledNumber(i, rules)
	if called != i.To[0] && s.bypassesEncryption(trunk, called) {
		called = i.To[0]
	}
	rules = slices.DeleteFunc(rules, func(r Rule) bool { return !allows(r.Numbers, called) })
	rank := func(r Rule) int { return 4*min(1, len(r.TrunkIDs)) + 2*min(1, len(r.Callers)) + min(1, len(r.Numbers)) }
	slices.SortStableFunc(rules, func(a, b Rule) int { return cmp.Compare(rank(b), rank(a)) })
	return rules
}

// bypassesEncryption reports whether a call through a trunk would reach the rules of a number that only
// another trunk has, which requires encryption.
func (s *Service) bypassesEncryption(through Trunk, number string) bool {
	return through.MediaEncryption != sip.RequireEncryption && !sharesNumber(through.calledAs(), []string{number}) &&
		slices.ContainsFunc(s.trunksCalledAs(number), func(t Trunk) bool { return t.MediaEncryption == sip.RequireEncryption })
}

// switchboard implements sip.Switchboard.
type switchboard struct{ *Service }

// Decide reads only this node's records, and reserves nothing for a call that it refuses.
func (s switchboard) Decide(i *sip.Invite) int {
	trunk, status, cause := s.trunkOf(i)
	if status == 0 {
		status, cause = s.accept(trunk, i)
	}
	if cause != "" {
		s.Refused(i, status, cause)
	}
	return status
}

func (s switchboard) Refused(i *sip.Invite, status int, cause string) {
	s.results.WithLabelValues(Inbound, refused).Inc()
	s.refusals.Log(slog.LevelWarn, cause, "refused an incoming call", "reason", cause, "status", status, "remote", i.Source, "called", i.To[0], "sip_call_id", i.CallID())
}

func (s switchboard) Available() bool {
	return !s.options.Draining() || s.takesCallsOf(s.rules.Values())
}

func (s *Service) takesCallsOf(rules []Rule) bool {
	return slices.ContainsFunc(rules, func(r Rule) bool { return s.takesCalls(r.Room) })
}
