package sharedrecord

import (
	"iter"
	"maps"
	"slices"
	"time"
)

// Selection names records. Its zero value selects all.
type Selection struct {
	ID    string        `json:"id,omitempty"`
	Group string        `json:"group,omitempty"`
	Rows  *rowSelection `json:"rows,omitempty"`
	// Among narrows the selection to the records with one of these terms, no two of which a record may have.
	// Unlike WithTerms, it loses nothing at a node that lacks the terms: that sends more.
	Among []string `json:"among,omitempty"`
	// Buckets is a bit mask, see digests.
	Buckets []byte `json:"buckets,omitempty"`
}

// isWhole ignores Buckets.
func (w Selection) isWhole() bool {
	isNamed := w.ID != "" || w.Group != "" || w.Rows != nil
	return !isNamed && len(w.Among) == 0
}

// Local is Fetch without the other nodes.
func (s *Set[T]) Local(wanted Selection) []T {
	return s.selected(wanted, func(string, uint32) bool { return true })
}

// selected returns the records of a selection whose id and checksum pass a filter, sorted by id.
func (s *Set[T]) selected(wanted Selection, passes func(id string, sum uint32) bool) (values []T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var ids []string
	s.visitLocked(wanted, func(id string, e entry[T]) {
		if passes(id, e.sum) {
			ids = append(ids, id)
		}
	})
	slices.Sort(ids)
	values = slices.Grow(values, len(ids))
	for _, id := range ids {
		values = append(values, s.records[id].value)
	}
	return values
}

func (s *Set[T]) checksums(wanted Selection) map[string]uint32 {
	sums := map[string]uint32{}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.visitLocked(wanted, func(id string, e entry[T]) { sums[id] = e.sum })
	return sums
}

// visitLocked calls a function for the records of a selection, in no order. s.mu is held.
func (s *Set[T]) visitLocked(wanted Selection, visit func(id string, e entry[T])) {
	now := time.Now()
	for id := range s.candidates(wanted) {
		if !wanted.hasBucketOf(id) {
			continue
		}
		if e, ok := s.records[id]; ok && (wanted.Group == "" || wanted.Group == e.value.Group()) && !e.value.Expired(now) {
			visit(id, e)
		}
	}
}

// candidates has the ids of a selection, and few others. s.mu is held.
func (s *Set[T]) candidates(wanted Selection) iter.Seq[string] {
	var ids []string
	switch {
	case wanted.ID != "":
		ids = []string{wanted.ID}
	case len(wanted.Among) > 0:
		for _, term := range wanted.Among {
			ids = append(ids, s.index[term]...)
		}
	case wanted.Group != "":
		ids = s.index[wanted.Group]
	case wanted.Rows != nil:
		ids = s.index.selecting(*wanted.Rows)
	case wanted.Buckets != nil:
		for b := range buckets {
			if wanted.hasBucket(b) {
				ids = append(ids, s.buckets[b]...)
			}
		}
	default:
		return maps.Keys(s.records)
	}
	return slices.Values(ids)
}
