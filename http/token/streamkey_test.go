package token

import (
	"errors"
	"strings"
	"testing"
)

func TestStreamKey(t *testing.T) {
	s, years := signer(t, goldenSecret), goldenAt.AddDate(10, 0, 0)
	key := s.StreamKey(golden, true)
	if got, err := s.VerifyForOffer(key, years); got != golden || err != nil {
		t.Errorf("after ten years: %v %v", got, err)
	}
	if _, err := s.Verify(key, goldenAt); err == nil {
		t.Error("a websocket accepts it")
	}
	other := signer(t, "another "+goldenSecret)
	if _, err := other.VerifyForOffer(key, goldenAt); !errors.Is(err, ErrInvalid) {
		t.Errorf("with another secret: %v", err)
	}
	if got, _ := other.Replacing(s, func() bool { return false }).VerifyForOffer(key, goldenAt); got != golden {
		t.Error("it is refused during a key rotation")
	}
	for end := range len(key) {
		if _, err := s.VerifyForOffer(key[:end], goldenAt); err == nil {
			t.Errorf("%q is accepted", key[:end])
		}
	}
}

func TestKeyThatOnlyPublishes(t *testing.T) {
	s := signer(t, goldenSecret)
	key := s.StreamKey(golden, false)
	if got, err := s.VerifyForOffer(key, goldenAt); got != golden || err != nil || !OnlyPublishes(key) {
		t.Errorf("%s: %v %v", key, got, err)
	}

	if OnlyPublishes(s.StreamKey(golden, true)) || OnlyPublishes(s.Sign(golden, goldenAt)) {
		t.Error("a player's key or a peer token cannot play")
	}
	if _, err := s.VerifyForOffer(strings.Replace(key, publishOnly+".", ".", 1), goldenAt); !errors.Is(err, ErrInvalid) {
		t.Errorf("without its mark: %v", err)
	}
}
