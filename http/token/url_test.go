package token_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/token"
)

func TestURLSignatures(t *testing.T) {
	t.Run("without a scope", func(t *testing.T) { checkURLSignatures(t, 0) })
	t.Run("with a scope", func(t *testing.T) { checkURLSignatures(t, 1_799_999_000_000_000) })
}

func checkURLSignatures(t *testing.T, scope int64) {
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
	grant := token.URLGrant{Until: until.UTC(), Scope: scope}
	signature := old.SignURL(grant, "hls", "a")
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
		"a later expiry":            {old, old.SignURL(token.URLGrant{Until: until.Add(time.Hour), Scope: scope}, "hls", "b")[:11] + signature[11:], now, []string{"hls", "a"}, token.ErrInvalid},
		"truncated":                 {old, signature[:30], now, []string{"hls", "a"}, token.ErrInvalid},
		"line breaks":               {old, signature[:len(signature)-4] + "\n\n\n\n", now, []string{"hls", "a"}, token.ErrInvalid},
		"another key":               {fresh, signature, now, []string{"hls", "a"}, token.ErrInvalid},
		"the replaced key":          {ahead, signature, now, []string{"hls", "a"}, nil},
		"a node before its restart": {old, behind.SignURL(grant, "hls", "a"), now, []string{"hls", "a"}, nil},
		"after the rotation":        {fresh, ahead.SignURL(grant, "hls", "a"), now, []string{"hls", "a"}, nil},
	} {
		got, err := c.by.VerifyURL(c.signature, c.at, c.resource...)
		if !errors.Is(err, c.want) || (err == nil && got != grant) {
			t.Errorf("%s: %v with %v, want %v", name, err, got, c.want)
		}
	}
}

func TestScopeOfAURLCannotBeChanged(t *testing.T) {
	signer, err := token.New("secret")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1_800_000_000, 0)
	signed, err := base64.RawURLEncoding.DecodeString(signer.SignURL(token.URLGrant{Until: now.Add(time.Hour), Scope: 7<<56 + 5}, "a"))
	if err != nil {
		t.Fatal(err)
	}
	expiry, scope, sum := signed[:8], signed[8:16], signed[16:]

	for name, c := range map[string]struct {
		signature []byte
		resource  []string
	}{
		"replaced":                {slices.Concat(expiry, scope[:7], []byte{6}, sum), []string{"a"}},
		"zeroed":                  {slices.Concat(expiry, make([]byte, 8), sum), []string{"a"}},
		"removed":                 {slices.Concat(expiry, sum), []string{"a"}},
		"moved into the resource": {slices.Concat(expiry, sum), []string{string(scope[1:]), "a"}},
	} {
		if _, err := signer.VerifyURL(base64.RawURLEncoding.EncodeToString(c.signature), now, c.resource...); !errors.Is(err, token.ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Release 0.9.0 has signed the first sample. See docs/develop/formats.md.
func TestSignedURLsOfEveryFormat(t *testing.T) {
	for _, format := range []string{"signed-url-1", "signed-url-2", "signed-url-3"} {
		text, err := os.ReadFile("../../testdata/formats/" + format + "/url.json")
		if err != nil {
			t.Fatal(err)
		}
		var sample struct {
			token.URLGrant
			Secret, Signature string
			Resource          []string
		}
		if err := json.Unmarshal(text, &sample); err != nil {
			t.Fatal(err)
		}
		signer, err := token.New(sample.Secret)
		if err != nil {
			t.Fatal(err)
		}

		got, err := signer.VerifyURL(sample.Signature, sample.Until.Add(-time.Second), sample.Resource...)
		if err != nil || got != sample.URLGrant {
			t.Errorf("%s: %+v, %v", format, got, err)
		}
	}
}
