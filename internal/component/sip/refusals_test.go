package sip

import (
	"testing"
	"time"
)

func TestRegistrationWaitsAfterRefusals(t *testing.T) {
	simulate(t, func(l *lab) {
		l.account.register = true
		l.acquire()
		l.Expect("REGISTER")
		l.Registrar(nil)
		last := l.Expect("REGISTER")
		for _, c := range []struct {
			challenged     bool
			status, header string
			wait           time.Duration
		}{
			{true, "403 Forbidden", "X: y", registerBackoff},
			{true, "401 Unauthorized", challenge("WWW-Authenticate", "pbx", "1"), 2 * registerBackoff},
			{false, "403 Forbidden", "X: y", 4 * registerBackoff},
			{true, "403 Forbidden", "X: y", refusedWait},
			{true, "403 Forbidden", "X: y", refusedWait},
			{true, "200 OK", "X: y", registerPeriod},
			{true, "403 Forbidden", "X: y", registerBackoff},
			{false, "503 Unavailable", "Retry-After: 300 (maintenance);duration=60", 300 * time.Second},
			{false, "500 Error", "Retry-After: 99999999999", maxRetryAfter},
			{false, "503 Unavailable", "Retry-After: 0", 8 * registerBackoff},
		} {
			if c.challenged {
				l.Reply(last, "401 Unauthorized", "", challenge("WWW-Authenticate", "pbx", "1"))
				last = l.Expect("REGISTER")
			}
			l.Reply(last, c.status, "", c.header)
			next := l.Expect("REGISTER")
			l.elapsed(last, next, c.wait)
			last = next
		}
	})
}
