package component

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"
)

// startWait is how long an admitted component keeps its place without running.
const startWait = 10 * time.Second

// Quota limits how many components of some kinds a node starts. One that moves to the node or is
// restored counts too, but is never refused.
type Quota struct {
	limit   int
	refusal error

	mu       sync.Mutex
	running  int
	admitted map[string]time.Time // by id, until it runs
}

// NewQuota makes one. A limit of 0 admits all.
func NewQuota(limit int, refusal error) *Quota {
	return &Quota{limit: limit, refusal: refusal, admitted: map[string]time.Time{}}
}

// Apply returns a kind whose components count if their options say so. No other kind may wrap it.
func (q *Quota) Apply(k Kind, counts func(Options) bool) Kind { return quotaKind{k, q, counts} }

func (q *Quota) reserve(id string) (cancel func(), err error) {
	if q.limit == 0 {
		return func() {}, nil
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.admitted, func(_ string, at time.Time) bool { return time.Since(at) > startWait })
	if q.running+len(q.admitted) >= q.limit {
		return nil, fmt.Errorf("%w (%d)", q.refusal, q.limit)
	}
	q.admitted[id] = time.Now()
	return func() { q.update(id, 0) }, nil
}

// update ends the reservation of a component, and changes the number of running ones.
func (q *Quota) update(id string, running int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.admitted, id)
	q.running += running
}

type quotaKind struct {
	Kind
	quota  *Quota
	counts func(Options) bool
}

// Unwrap exposes the optional methods of the kind.
func (k quotaKind) Unwrap() Kind { return k.Kind }

// Run implements Kind.
func (k quotaKind) Run(ctx context.Context, s *Seat, o Options) error {
	if k.counts(o) {
		k.quota.update(s.ID(), 1)
		defer k.quota.update(s.ID(), -1)
	}
	return k.Kind.Run(ctx, s, o)
}
