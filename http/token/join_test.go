package token

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func TestClaimsOfAJoinToken(t *testing.T) {
	const now, skew = 1_800_000_000, int64(ClockSkew / time.Second)
	keys := JoinKeys{[]byte("new"), []byte("old")}
	for _, c := range []struct {
		claim string
		value any
		want  string // a part of the error; empty: none
	}{
		{"exp", now + 1, ""}, {"exp", now, "expired"}, {"exp", nil, "'exp' must"}, {"exp", now * int64(1000), "'exp' must"},
		{"iat", now + skew, ""}, {"iat", now + skew + 1, "'iat' is in the future"}, {"iat", nil, "'iat' must"}, {"iat", 0, "'iat' must"},
		{"nbf", now + skew, ""}, {"nbf", now + skew + 1, "not valid before"}, {"nbf", "soon", "'nbf' must"},
		{"room", 7, ""}, {"room", 7.5, "'room' is required"}, {"room", nil, "'room' is required"},
		{"sub", nil, "'sub' is required"},
		{"attributes", strings.Repeat("x", maxToken), "invalid token"},
	} {
		claims := jwt.MapClaims{"room": "r", "sub": "ana", "iat": now - 10, "exp": now + 600}
		claims[c.claim] = c.value
		text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(keys[0])
		if err == nil {
			_, err = keys.Verify(text, time.Unix(now, 0))
		}
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s = %.20v: %v, want %q", c.claim, c.value, err, c.want)
		}
	}
}

func TestRotationOfJoinKeys(t *testing.T) {
	now := time.Now()
	steps := []JoinKeys{{[]byte("old")}, {[]byte("new"), []byte("old")}, {[]byte("new")}}
	for from, accepted := range [][]bool{{true, true, false}, {false, true, true}, {false, true, true}} {
		text, err := steps[from].Sign(Join{Room: "r", Subject: "ana", Issued: now, Expires: now.Add(time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		for to, want := range accepted {
			if _, err = steps[to].Verify(text, now); (err == nil) != want || err != nil && !errors.Is(err, ErrInvalid) {
				t.Errorf("signed with %s, verified with %s: %v", steps[from], steps[to], err)
			}
		}
	}
}

func TestWhyATextIsNotAJoinToken(t *testing.T) {
	key := []byte("key")
	sign := func(method jwt.SigningMethod, header, claims string) string {
		text := base64.RawURLEncoding.EncodeToString([]byte(header)) + "." + base64.RawURLEncoding.EncodeToString([]byte(claims))
		signature, _ := method.Sign(text, key)
		return text + "." + base64.RawURLEncoding.EncodeToString(signature)
	}
	valid := sign(jwt.SigningMethodHS256, `{"alg":"HS256"}`, `{}`)
	for text, want := range map[string]string{
		sign(jwt.SigningMethodHS512, `{"alg":"HS512"}`, `{}`): "must be HS256",
		sign(jwt.SigningMethodHS256, `{"alg":"none"}`, `{}`):  "must be HS256",
		sign(jwt.SigningMethodHS256, `{"alg":"HS256"}`, `[]`): "not a JSON object",
		valid + "A": "does not match",
	} {
		if _, err := (JoinKeys{key}).Verify(text, time.Now()); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	if _, err := (JoinKeys{}).Verify(valid, time.Now()); !strings.Contains(fmt.Sprint(err), "has no FJ_JOIN_KEY") {
		t.Errorf("without a key: %v", err)
	}
	if IsJoin(valid+".") || IsJoin(signer(t, "secret").Sign(Claims{}, time.Now())) {
		t.Error("a text of another form counts as a join token")
	}
}
