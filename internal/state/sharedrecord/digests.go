package sharedrecord

import (
	"context"
	"encoding/json"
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

func (w Selection) hasBucketOf(id string) bool { return w.Buckets == nil || w.hasBucket(bucketOf(id)) }

func (w Selection) hasBucket(b int) bool {
	return len(w.Buckets) != buckets/8 || w.Buckets[b/8]&(1<<(b%8)) != 0
}

// inBuckets narrows a selection.
func (w Selection) inBuckets(list []int) Selection {
	w.Buckets = make([]byte, buckets/8)
	for _, b := range list {
		w.Buckets[b/8] |= 1 << (b % 8)
	}
	return w
}

// digestsRequest names the request that serveDigests handles. Its argument is a Selection. A node may ignore that,
// so a digest that differs proves nothing, but one that is 0 has none of the selected records.
func (s *Set[T]) digestsRequest() string { return "digests_" + s.kind }

func (s *Set[T]) serveDigests(_ context.Context, args []byte) ([]byte, error) {
	var wanted Selection
	if err := json.Unmarshal(args, &wanted); err != nil {
		return nil, err
	}

	own, _ := s.summary(wanted)
	return json.Marshal(own)
}

func (s *Set[T]) summary(wanted Selection) (d digests, records int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if wanted.isWhole() {
		return s.digests, len(s.records)
	}

	s.visitLocked(wanted, func(id string, e entry[T]) {
		d.toggle(id, e.sum)
		records++
	})
	return d, records
}
