package sharedrecord

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

const buckets = 256

// digests summarize a set, so that two nodes compare only the records of the buckets in which they differ. Each
// is the XOR of a hash of its records' ids and checksums. Nodes share these functions, so they must not change.
type digests [buckets]uint64

// hash is FNV-1a, followed by a step that lets each bit of the seed reach all bits.
func hash(id string, seed uint32) uint64 {
	const offset, prime = 14695981039346656037, 1099511628211
	h := offset ^ uint64(seed)
	for i := range len(id) {
		h = (h ^ uint64(id[i])) * prime
	}
	h = (h ^ h>>32) * prime
	return h ^ h>>32
}

func bucketOf(id string) int { return int(hash(id, 0) % buckets) }

// toggle adds a version of a record, or removes one that was added.
func (d *digests) toggle(id string, sum uint32) { d[bucketOf(id)] ^= hash(id, sum) }

func (w Selection) hasBucketOf(id string) bool {
	if len(w.Buckets) != buckets/8 {
		return true
	}
	b := bucketOf(id)
	return w.Buckets[b/8]&(1<<(b%8)) != 0
}

// digestsRequest names the request that serveDigests handles.
func (s *Set[T]) digestsRequest() string { return "digests_" + s.kind }

func (s *Set[T]) serveDigests(context.Context, []byte) ([]byte, error) {
	own, _ := s.summary()
	return json.Marshal(own)
}

func (s *Set[T]) summary() (_ digests, records int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.digests, len(s.records)
}

// differingFrom selects the records in which another node may differ. Those are all if the node does not tell,
// or if their checksums are no longer than the digests.
func (s *Set[T]) differingFrom(ctx context.Context, node string) (_ Selection, differs bool) {
	own, records := s.summary()
	if records <= buckets/2 {
		return Selection{}, true
	}
	theirs, err := nodes.Call[digests](ctx, s.options.Nodes, node, s.digestsRequest(), []byte("{}"))
	if err != nil {
		return Selection{}, true
	}

	mask := make([]byte, buckets/8)
	for b := range buckets {
		if own[b] != theirs[b] {
			mask[b/8] |= 1 << (b % 8)
		}
	}
	return Selection{Buckets: mask}, slices.Max(mask) > 0
}
