// Package auth verifies and signs LiveKit's access tokens, which are JWTs with HS256.
package auth

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

// maxToken is in bytes. It has room for the largest metadata and attributes.
const maxToken = 512 << 10

var errNoSigner = errors.New("no key can sign: it was revoked, or FJ_LIVEKIT_KEYS lacks it")

// Key is an API key with its secret.
type Key struct{ Name, Secret string }

// Keys are those of FJ_LIVEKIT_KEYS, and those that the operator adds at run time.
type Keys struct {
	Configured []Key
	Projects   *projects.Registry // may be nil
}

// InUse reports whether this node has, or has had, a key. Until then, LiveKit's services are idle.
func (k Keys) InUse() bool { return len(k.Configured) > 0 || k.Projects.Used() }

// AwaitUse waits for InUse, and reports false if ctx is done first.
func (k Keys) AwaitUse(ctx context.Context) bool { return k.InUse() || k.Projects.AwaitUse(ctx) }

// Serve reports whether LiveKit's routes exist for a request. Its key may be the first one, which this node has missed.
func (k Keys) Serve(r *http.Request) bool {
	if k.InUse() {
		return true
	}
	text := tokenOf(r)
	return len(text) <= maxToken && project.KeyOfToken(text) != ""
}

// Signer finds a key that signs for a project, or for the rooms without one.
func (k Keys) Signer(of project.ID, name string) (Key, bool) {
	if of != "" {
		key, found := k.Projects.LocalKey(name)
		if !found || key.Project != of || key.ReadOnly {
			return Key{}, false
		}
		return Key{key.ID, key.Secret}, true
	}

	i := slices.IndexFunc(k.Configured, func(key Key) bool { return key.Name == name })
	if i < 0 {
		return Key{}, false
	}
	return k.Configured[i], true
}

// WebhookSigner is the name of the key that signs a project's webhook: the wanted one while it is valid, or else
// the project's own. Without a project, that is the first of FJ_LIVEKIT_KEYS.
func (k Keys) WebhookSigner(of project.ID, wanted string) string {
	if _, isValid := k.Signer(of, wanted); isValid {
		return wanted
	}
	if of == "" && len(k.Configured) > 0 {
		return k.Configured[0].Name
	}
	key, _ := k.Projects.WebhookKey(of)
	return key.ID
}

// Sign makes a token that is valid from now, with the key of c.Caller. No other key replaces that one, so the token
// ends with it.
func (k Keys) Sign(c Claims, life time.Duration) (string, error) {
	c.noteChanges()

	key, found := k.Signer(c.Caller.Project, c.Caller.Key)
	if !found {
		return "", errNoSigner
	}

	now := time.Now()
	c.Issuer, c.IssuedAt, c.NotBefore, c.ExpiresAt = key.Name, jwt.NewNumericDate(now), jwt.NewNumericDate(now), jwt.NewNumericDate(now.Add(life))
	return jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString([]byte(key.Secret))
}

// Verify reads a token. It decodes nothing before a signature has matched. The error may be shown to
// the token's bearer.
func (k Keys) Verify(ctx context.Context, text string) (Claims, error) {
	if len(text) > maxToken || strings.Count(text, ".") != 2 {
		return Claims{}, errors.New("invalid token: it is not a JWT")
	}
	end := strings.LastIndexByte(text, '.')
	signature, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(text[end+1:], "=")) // an invalid one does not match
	ofProject, err := k.Projects.Key(ctx, project.KeyOfToken(text))
	if errors.Is(err, projects.ErrUnverified) {
		return Claims{}, err
	}

	err = errors.New("its HS256 signature matches no secret of FJ_LIVEKIT_KEYS or of a project")
	for key, caller := range k.candidates(ofProject) {
		if jwt.SigningMethodHS256.Verify(text[:end], signature, []byte(key.Secret)) != nil {
			continue
		}
		var c Claims
		_, err = jwt.ParseWithClaims(text, &c, func(*jwt.Token) (any, error) { return []byte(key.Secret), nil },
			jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Name}), jwt.WithIssuer(key.Name), jwt.WithExpirationRequired(),
			jwt.WithIssuedAt(), jwt.WithLeeway(token.ClockSkew), jwt.WithPaddingAllowed())
		if err == nil {
			c.Subject = cmp.Or(c.Subject, c.ID)    // early SDKs put the identity into jti
			c.ExpiresAt, _ = c.GetExpirationTime() // it cannot fail
			c.misspelt = findMisspellings(text[strings.IndexByte(text, '.')+1 : end])
			c.Caller = caller
			return c, nil
		}
	}

	if errors.Is(err, jwt.ErrTokenUsedBeforeIssued) || errors.Is(err, jwt.ErrTokenNotValidYet) {
		err = fmt.Errorf("%w; check the clocks, and that iat and nbf are in seconds", err)
	}
	return Claims{}, fmt.Errorf("invalid token: %w", err)
}

// StatusOf is that of the response to an error of Verify.
func StatusOf(err error) int {
	if errors.Is(err, projects.ErrUnverified) {
		return http.StatusServiceUnavailable
	}
	return http.StatusUnauthorized
}

// candidates are the keys that may have signed a token. The name of a project's key counts only in the registry, so
// that a copy in FJ_LIVEKIT_KEYS neither outlasts its revocation nor reaches other rooms.
func (k Keys) candidates(ofProject project.Key) iter.Seq2[Key, project.Caller] {
	return func(yield func(Key, project.Caller) bool) {
		for _, key := range k.Configured {
			if !project.IsKeyID(key.Name) && !yield(key, project.Caller{Key: key.Name}) {
				return
			}
		}
		if ofProject.ID != "" {
			yield(Key{ofProject.ID, ofProject.Secret}, ofProject.Caller())
		}
	}
}

// FromRequest verifies the bearer token of a request, or else its parameter access_token.
func (k Keys) FromRequest(r *http.Request) (Claims, error) {
	text := tokenOf(r)
	if text == "" {
		return Claims{}, errors.New("the request has neither a bearer token nor access_token")
	}
	return k.Verify(r.Context(), strings.TrimSpace(text))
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
