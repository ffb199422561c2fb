package admit

import (
	"cmp"
	"sync"
)

// MaxRevocations bounds the memory of one Revocations. The oldest are dropped. They cannot expire
// instead, because the backend chooses how long a join token is valid.
const MaxRevocations = 200_000

// MaxRemovals is the Limit of the list of removed peers. An entry is needed only until its client reconnects.
const MaxRemovals = 20_000

// maxRecent bounds the changes that Since can list.
const maxRecent = 2000

// Revocations has, for each key, the time in Unix milliseconds up to which join tokens are refused.
// The zero value is ready for use.
type Revocations[K comparable] struct {
	Limit int // 0: MaxRevocations

	mu      sync.Mutex
	until   map[K]int64
	order   []K // the oldest first
	dropped int
	recent  []K // the keys of the latest changes, the oldest first
	changes int
	changed func(key K, until int64)
}

// Revocation is one entry. It goes between nodes as JSON.
type Revocation[K comparable] struct {
	Key   K
	Until int64
}

// OnChange sets a function that gets each later change, with 0 for a key that is dropped. It runs
// under the lock, so it must not block.
func (r *Revocations[K]) OnChange(changed func(key K, until int64)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.changed = changed
}

// Add raises the time of a key.
func (r *Revocations[K]) Add(key K, until int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.until == nil {
		r.until = map[K]int64{}
	}
	if until <= r.until[key] {
		return
	}
	if r.until[key] == 0 {
		r.order = append(r.order, key)
	}
	r.until[key] = until
	r.report(key)
	r.recent = append(r.recent[max(0, len(r.recent)+1-maxRecent):], key)
	r.changes++
	if len(r.order) > cmp.Or(r.Limit, MaxRevocations) {
		delete(r.until, r.order[0])
		r.report(r.order[0])
		r.order = r.order[1:]
		r.dropped++
	}
}

func (r *Revocations[K]) report(key K) {
	if r.changed != nil {
		r.changed(key, r.until[key])
	}
}

// Until is 0 for a key without a revocation.
func (r *Revocations[K]) Until(key K) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.until[key]
}

// Latest returns up to size of the entries that were added last.
func (r *Revocations[K]) Latest(size int) []Revocation[K] {
	r.mu.Lock()
	end := r.dropped + len(r.order)
	r.mu.Unlock()
	entries, _ := r.Page(end-size, size)
	return entries
}

// Page returns up to size entries from a position, and the position after them. The first is 0.
func (r *Revocations[K]) Page(from, size int) (entries []Revocation[K], next int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := min(max(from, r.dropped)-r.dropped, len(r.order))
	for _, key := range r.order[first:min(first+size, len(r.order))] {
		entries = append(entries, Revocation[K]{key, r.until[key]})
	}
	return entries, r.dropped + first + len(entries)
}

// Changes counts the keys that this process has added or raised.
func (r *Revocations[K]) Changes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changes
}

// Since returns the entries that have changed after an earlier result of Changes, unless they are too many.
func (r *Revocations[K]) Since(changes int) (entries []Revocation[K], complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if changes > r.changes || changes < r.changes-len(r.recent) {
		return nil, false
	}
	for _, key := range r.recent[len(r.recent)-(r.changes-changes):] {
		entries = append(entries, Revocation[K]{key, r.until[key]})
	}
	return entries, true
}

// nextDropped returns the entry that a new key would displace.
func (r *Revocations[K]) nextDropped() (entry Revocation[K], full bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.order) < cmp.Or(r.Limit, MaxRevocations) {
		return entry, false
	}
	return Revocation[K]{r.order[0], r.until[r.order[0]]}, true
}
