package sharedrecord

import (
	"cmp"
	"slices"
)

// Indexed is a value of a Table that readers find with Table.Having.
type Indexed interface {
	// Terms is called once for each change of the value.
	Terms() []string
}

// index has the ids of the records by their terms, so that a reader of few records need not look at all.
type index map[string][]string

func (x index) add(id string, terms []string) {
	for _, term := range terms {
		x[term] = append(x[term], id)
	}
}

func (x index) remove(id string, terms []string) {
	for _, term := range terms {
		x[term] = slices.DeleteFunc(x[term], func(other string) bool { return other == id })
		if len(x[term]) == 0 {
			delete(x, term)
		}
	}
}

// having returns the sorted ids of the records with one of the terms.
func (x index) having(terms ...string) (ids []string) {
	for _, term := range terms {
		ids = append(ids, x[term]...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// termsOf returns the group of a record, or the terms of a row, which has no group.
func termsOf[T Record[T]](record T) []string {
	if row, ok := any(record).(interface{ terms() []string }); ok {
		return row.terms()
	}
	return []string{record.Group()}
}

func (r Row[V]) terms() []string {
	if value, ok := any(r.Value).(Indexed); ok && !r.Deleted {
		return value.Terms()
	}
	return nil
}

// Having returns the values of this node's copy that have one of the terms. It orders them by their last
// change, the oldest first, so that random keys never decide between them.
func (t Table[V]) Having(terms ...string) []V {
	t.mu.Lock()
	defer t.mu.Unlock()
	ids := t.index.having(terms...)
	slices.SortStableFunc(ids, func(a, b string) int { return cmp.Compare(t.records[a].value.At, t.records[b].value.At) })
	values := make([]V, len(ids))
	for i, id := range ids {
		values[i] = t.records[id].value.Value
	}
	return values
}
