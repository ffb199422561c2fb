// Package auth verifies and signs LiveKit's access tokens, which are JWTs with HS256.
package auth

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fjord-media/fjord/http/token"
)

// maxToken is in bytes. It has room for the largest metadata and attributes.
const maxToken = 512 << 10

// Key is an API key with its secret.
type Key struct{ Name, Secret string }

// Keys are those of FJ_LIVEKIT_KEYS.
type Keys []Key

// Sign makes a token that is valid from now. It uses the key that c.Issuer names, or else the first.
func (k Keys) Sign(c Claims, life time.Duration) (string, error) {
	c.noteChanges()
	if len(k) == 0 {
		return "", errors.New("FJ_LIVEKIT_KEYS is not set")
	}
	key, now := k[max(0, slices.IndexFunc(k, func(key Key) bool { return key.Name == c.Issuer }))], time.Now()
	c.Issuer, c.IssuedAt, c.NotBefore, c.ExpiresAt = key.Name, jwt.NewNumericDate(now), jwt.NewNumericDate(now), jwt.NewNumericDate(now.Add(life))
	return jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString([]byte(key.Secret))
}

// Verify reads a token. It decodes nothing before a signature has matched. The error may be shown to
// the token's bearer.
func (k Keys) Verify(text string) (Claims, error) {
	if len(text) > maxToken || strings.Count(text, ".") != 2 {
		return Claims{}, errors.New("invalid token: it is not a JWT")
	}
	end := strings.LastIndexByte(text, '.')
	signature, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(text[end+1:], "=")) // an invalid one does not match
	err := errors.New("its HS256 signature matches no secret of FJ_LIVEKIT_KEYS")
	for _, key := range k {
		if jwt.SigningMethodHS256.Verify(text[:end], signature, []byte(key.Secret)) != nil {
			continue
		}
		var c Claims
		_, err = jwt.ParseWithClaims(text, &c, func(*jwt.Token) (any, error) { return []byte(key.Secret), nil },
			jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Name}), jwt.WithIssuer(key.Name), jwt.WithExpirationRequired(),
			jwt.WithIssuedAt(), jwt.WithLeeway(token.ClockSkew), jwt.WithPaddingAllowed())
		if err == nil {
			c.Subject = cmp.Or(c.Subject, c.ID) // early SDKs put the identity into jti
			return c, nil
		}
	}
	return Claims{}, fmt.Errorf("invalid token: %w", err)
}

// FromRequest verifies the bearer token of a request, or else its parameter access_token.
func (k Keys) FromRequest(r *http.Request) (Claims, error) {
	text := tokenOf(r)
	if text == "" {
		return Claims{}, errors.New("the request has neither a bearer token nor access_token")
	}
	return k.Verify(strings.TrimSpace(text))
}

func tokenOf(r *http.Request) string {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return r.URL.Query().Get("access_token")
	}
	return text
}

// HasVideoGrant reports whether a request's token looks like one of LiveKit's. It verifies nothing, so it only
// chooses who verifies the token. It parses no JSON, because the bearer is not authenticated.
func HasVideoGrant(r *http.Request) bool {
	text := tokenOf(r)
	if len(text) > maxToken || strings.Count(text, ".") != 2 {
		return false
	}

	claims, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(strings.Split(text, ".")[1], "="))
	return err == nil && bytes.Contains(claims, []byte(`"video"`))
}
