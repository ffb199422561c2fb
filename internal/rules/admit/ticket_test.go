package admit

import (
	"errors"
	"testing"
	"time"
)

func TestExpiredTokenOnlyContinuesItsSession(t *testing.T) {
	latest, now := Session{Key: SessionKey("token", "client")}, time.Now()
	for _, c := range []struct {
		token, client      string
		expired, connected bool
		want               error
	}{
		{"token", "client", true, true, nil},
		{"token", "client", true, false, ErrNoSession},
		{"token", "other", true, true, ErrNoSession},
		{"other", "client", true, true, ErrNoSession},
		{"tokenc", "lient", true, true, ErrNoSession},
		{"other", "other", false, false, nil},
	} {
		ticket := Ticket{Key: SessionKey(c.token, c.client), Expired: c.expired}
		if err := ticket.Check(latest, c.connected, time.Time{}, now); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestWhichTokensReplaceASession(t *testing.T) {
	for ticket, want := range map[Ticket]bool{
		{Issued: 6, Replace: true}:                true,
		{Issued: 5, Replace: true}:                true,
		{Replace: true}:                           true,
		{Issued: 4, Replace: true}:                false,
		{Issued: 6, Replace: true, Expired: true}: false,
		{Issued: 6}:                               false,
	} {
		if ticket.Replaces(Session{Issued: 5}) != want {
			t.Errorf("%+v: want %t", ticket, want)
		}
	}
}
