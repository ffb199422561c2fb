package admit

import "sync"

// maxRevocations bounds the memory of one Revocations. The oldest are dropped.
const maxRevocations = 100_000

// Revocations has, for each key, the time in Unix milliseconds up to which join tokens are refused.
// The zero value is ready for use.
type Revocations[K comparable] struct {
	mu    sync.Mutex
	until map[K]int64
	order []K // the oldest first
}

// Add raises the time of a key.
func (r *Revocations[K]) Add(key K, until int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if until <= r.until[key] {
		return
	}
	if r.until == nil {
		r.until = map[K]int64{}
	}
	if r.until[key] == 0 {
		r.order = append(r.order, key)
	}
	r.until[key] = until
	if len(r.order) > maxRevocations {
		delete(r.until, r.order[0])
		r.order = r.order[1:]
	}
}

// Until is 0 for a key without a revocation.
func (r *Revocations[K]) Until(key K) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.until[key]
}
