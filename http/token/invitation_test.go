package token

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestInvitation(t *testing.T) {
	s := signer(t, goldenSecret)
	until := goldenAt.Add(time.Hour)
	text := s.SignInvitation("room-1", until)
	if i, err := s.ReadInvitation(text, until.Add(-time.Second)); i.Room != "room-1" || err != nil {
		t.Errorf("%q, %v", i.Room, err)
	}
	if _, err := s.ReadInvitation(text, until); !errors.Is(err, ErrExpired) {
		t.Errorf("at its end: %v", err)
	}
	if _, err := signer(t, "another").ReadInvitation(text, goldenAt); !errors.Is(err, ErrInvalid) {
		t.Errorf("of another secret: %v", err)
	}
	for i := range text {
		for _, other := range []string{"A", "b", "_"} {
			forged := text[:i] + other + text[i+1:]
			if _, err := s.ReadInvitation(forged, goldenAt); forged != text && !errors.Is(err, ErrInvalid) {
				t.Errorf("%s: %v", forged, err)
			}
		}
	}
	for _, forged := range []string{"", "A", text[1:], text[:len(text)-1], text + "A", text + "=", text + "\n", strings.Repeat("A", MaxInvitation+4)} {
		if _, err := s.ReadInvitation(forged, goldenAt); !errors.Is(err, ErrInvalid) {
			t.Errorf("%.100q: %v", forged, err)
		}
	}
}

// A peer token is no invitation, nor the other way round, even in the other's
// form.
func TestInvitationIsNoPeerToken(t *testing.T) {
	s := signer(t, goldenSecret)
	invitation := s.SignInvitation("room-1", goldenAt.Add(time.Hour))
	if _, err := s.Verify(invitation, goldenAt); !errors.Is(err, ErrInvalid) {
		t.Error(err)
	}
	if _, err := s.ReadInvitation(goldenToken, goldenAt); !errors.Is(err, ErrInvalid) {
		t.Error(err)
	}
	signed := []byte("\x00\x00\x00\xff\x00\x00\x00\x00room-1")
	withPeerKey := append(signed, mac(s.key, string(signed))[:signatureLength]...)
	if _, err := s.ReadInvitation(base64.RawURLEncoding.EncodeToString(withPeerKey), goldenAt); !errors.Is(err, ErrInvalid) {
		t.Error(err)
	}
	payload := header + "." + base64.RawURLEncoding.EncodeToString(encode(golden, goldenAt.UnixMilli()))
	withInvitationKey := payload + "." + base64.RawURLEncoding.EncodeToString(mac(s.invitation, payload))
	if _, err := s.Verify(withInvitationKey, goldenAt); !errors.Is(err, ErrInvalid) {
		t.Error(err)
	}
}

func TestInvitationLength(t *testing.T) {
	s := signer(t, goldenSecret)
	until := goldenAt.Add(time.Hour)
	longest := strings.Repeat("r", MaxInvitation*3/4-endLength-signatureLength)
	if i, err := s.ReadInvitation(s.SignInvitation(longest, until), goldenAt); i.Room != longest || err != nil {
		t.Error(err)
	}
	if text := s.SignInvitation(longest+"r", until); text != "" {
		t.Errorf("%d bytes", len(text))
	}
}

// FuzzInvitation: only what was signed is accepted.
func FuzzInvitation(f *testing.F) {
	s := signer(f, goldenSecret)
	good := s.SignInvitation("room-1", goldenAt.Add(time.Hour))
	f.Add(good)
	f.Add(good[:10])
	f.Add(goldenToken)
	f.Add("")
	f.Fuzz(func(t *testing.T, text string) {
		if i, err := s.ReadInvitation(text, goldenAt); err == nil && (text != good || i.Room != "room-1") {
			t.Errorf("%q lets in to %q", text, i.Room)
		}
	})
}

func TestBoundInvitation(t *testing.T) {
	signer, err := New("secret")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1e9, 0)
	for _, want := range []Invitation{
		{Room: "r", Life: 1<<63 - 1, Until: now.Add(time.Hour)},
		{Room: "longer-than-a-life", Until: now.Add(time.Hour)},
		{Room: "ends like a life and flags\x03", Life: 3, Until: now.Add(time.Hour)},
		{Room: "r", Life: 7, Until: now.Add(time.Hour), Chat: true},
		{Room: "r", Until: now.Add(time.Hour), Host: true},
		{Room: "r", Life: 7, Until: now.Add(time.Hour), Chat: true, Host: true},
	} {
		text := signer.Invite(want)
		if got, err := signer.ReadInvitation(text, now); err != nil || got != want {
			t.Errorf("%+v, %v, want %+v", got, err, want)
		}
		if _, err := signer.ReadInvitation(text, want.Until); !errors.Is(err, ErrExpired) {
			t.Errorf("%+v at its end: %v", want, err)
		}
	}
}

func TestGuestCannotBecomeHost(t *testing.T) {
	s, now := signer(t, goldenSecret), time.Unix(1e9, 0)
	b, err := base64.RawURLEncoding.DecodeString(s.Invite(Invitation{Room: "r", Life: 7, Until: now.Add(time.Hour), Chat: true}))
	if err != nil {
		t.Fatal(err)
	}
	b[len(b)-signatureLength-1] |= flagHost
	if got, err := s.ReadInvitation(base64.RawURLEncoding.EncodeToString(b), now); !errors.Is(err, ErrInvalid) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestOnlyAHostsInvitationHasTheLastEnd(t *testing.T) {
	s := signer(t, goldenSecret)
	for _, host := range []bool{true, false} {
		for _, edition := range []int64{0, 5} {
			want := Invitation{Room: "r", Life: 3, Until: time.Unix(goldenAt.Unix()+60, 0), Chat: true, Host: host, Edition: edition, Since: 7}
			got, err := s.ReadInvitation(s.Invite(want), goldenAt)

			if !host {
				want.Since = 0
			}
			if got != want || err != nil {
				t.Errorf("%+v reads as %+v: %v", want, got, err)
			}
		}
	}
}
