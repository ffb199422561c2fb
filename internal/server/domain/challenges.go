package domain

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// challenges responds to the CA's validation of any node that shares the storage.
type challenges struct {
	storage certmagic.Storage
	key     string
}

// Present implements acmez.Solver.
func (c challenges) Present(ctx context.Context, challenge acme.Challenge) error {
	value, err := json.Marshal(challenge)
	if err == nil {
		_ = c.storage.Store(ctx, c.key, value) // with a full disk, the copy in memory is served
	}
	return err
}

// CleanUp implements acmez.Solver.
func (c challenges) CleanUp(ctx context.Context, _ acme.Challenge) error {
	return c.storage.Delete(ctx, c.key)
}

func (c challenges) pending(ctx context.Context) (challenge acme.Challenge, err error) {
	value, err := c.storage.Load(ctx, c.key)
	if err == nil {
		err = json.Unmarshal(value, &challenge)
	}
	return challenge, err
}

func (c challenges) certificate(ctx context.Context) (*tls.Certificate, error) {
	challenge, err := c.pending(ctx)
	if err != nil {
		return nil, err
	}
	return acmez.TLSALPN01ChallengeCert(challenge)
}

func (c challenges) handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if token, ok := strings.CutPrefix(r.URL.Path, "/.well-known/acme-challenge/"); ok && r.Method == http.MethodGet {
			if challenge, err := c.pending(r.Context()); err == nil && challenge.Token == token {
				w.Header().Set("Content-Type", "text/plain")
				_, _ = io.WriteString(w, challenge.KeyAuthorization)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
