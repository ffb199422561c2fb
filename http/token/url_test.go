package token_test

import (
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/token"
)

func TestURLSignatures(t *testing.T) {
	old, err := token.New("old")
	if err != nil {
		t.Fatal(err)
	}
	fresh, err := token.New("new")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1_800_000_000, 0)
	until := now.Add(time.Minute)
	signature := old.SignURL(until, "hls", "a")
	behind, ahead := fresh.Replacing(old, func() bool { return true }), fresh.Replacing(old, func() bool { return false })
	for name, c := range map[string]struct {
		by        *token.Signer
		signature string
		at        time.Time
		resource  []string
		want      error
	}{
		"valid":                     {old, signature, until.Add(-time.Millisecond), []string{"hls", "a"}, nil},
		"expired":                   {old, signature, until, []string{"hls", "a"}, token.ErrExpired},
		"another room":              {old, signature, now, []string{"hls", "b"}, token.ErrInvalid},
		"other segments":            {old, signature, now, []string{"hl", "sa"}, token.ErrInvalid},
		"a later expiry":            {old, old.SignURL(until.Add(time.Hour), "hls", "b")[:11] + signature[11:], now, []string{"hls", "a"}, token.ErrInvalid},
		"truncated":                 {old, signature[:30], now, []string{"hls", "a"}, token.ErrInvalid},
		"line breaks":               {old, signature[:28] + "\n\n\n\n", now, []string{"hls", "a"}, token.ErrInvalid},
		"another key":               {fresh, signature, now, []string{"hls", "a"}, token.ErrInvalid},
		"the replaced key":          {ahead, signature, now, []string{"hls", "a"}, nil},
		"a node before its restart": {old, behind.SignURL(until, "hls", "a"), now, []string{"hls", "a"}, nil},
		"after the rotation":        {fresh, ahead.SignURL(until, "hls", "a"), now, []string{"hls", "a"}, nil},
	} {
		got, err := c.by.VerifyURL(c.signature, c.at, c.resource...)
		if !errors.Is(err, c.want) || err == nil && !got.Equal(until) {
			t.Errorf("%s: %v until %v, want %v", name, err, got, c.want)
		}
	}
}
