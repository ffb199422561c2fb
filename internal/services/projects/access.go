package projects

import (
	"cmp"
	"context"
	"crypto/subtle"
	"sync"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	// DefaultRequestRate is how many requests a second each node takes from a project.
	DefaultRequestRate = 100
	// burstSeconds is for how long a project saves requests up, such as for the start of a webinar.
	burstSeconds = 5
)

// Authenticate finds the key of a bearer token. ErrKeyNotFound, ErrUnverified.
func (r *Registry) Authenticate(ctx context.Context, secret string) (project.Key, error) {
	key, err := r.Key(ctx, project.KeyOfSecret(secret))
	if err == nil && subtle.ConstantTimeCompare([]byte(secret), []byte(key.Secret)) != 1 {
		return project.Key{}, ErrKeyNotFound
	}
	return key, err
}

// requestLimits has a token bucket for each project that has sent this node a request.
type requestLimits struct {
	mu sync.Mutex
	of map[project.ID]*rate.Limiter
}

// AllowRequest counts a request of a project's backend, and reports whether it is within the limit.
func (r *Registry) AllowRequest(id project.ID) bool {
	p, found := r.Get(id)
	return !found || r.requests.allow(id, p.Rate())
}

// Rate is the limit of its requests per second.
func (s Settings) Rate() int { return cmp.Or(s.RequestRate, DefaultRequestRate) }

func (l *requestLimits) allow(id project.ID, perSecond int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of == nil {
		l.of = map[project.ID]*rate.Limiter{}
	}

	if l.of[id] == nil || l.of[id].Limit() != rate.Limit(perSecond) {
		l.of[id] = rate.NewLimiter(rate.Limit(perSecond), perSecond*burstSeconds)
	}
	return l.of[id].Allow()
}

// Revoked is false for a key of which this node has not heard.
func (r *Registry) Revoked(id string) bool { return r != nil && r.keys.Deleted(id) }

// RevokedName is the name of a revoked key in the audit log, so that the operator sees who still sends it. For any
// other id it is "".
func (r *Registry) RevokedName(id string) string {
	if !r.Revoked(id) {
		return ""
	}
	return "revoked:" + id
}
