package sharedrecord

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// Indexed is a value of a Table that readers find with Table.Having, or a Record that they select with WithTerms.
// The terms of a Record must differ from every group.
type Indexed interface {
	// Terms is called once for each change of the value.
	Terms() []string
}

// index has the ids of the records by their terms, so that a reader of few records need not look at all.
type index map[string][]string

// replace leaves the terms alone that stay, because one of them may have most of the records.
func (x index) replace(id string, before, after []string) {
	for _, term := range before {
		if slices.Contains(after, term) {
			continue
		}
		x.remove(term, func(other string) bool { return other == id })
	}

	for _, term := range after {
		if !slices.Contains(before, term) {
			x[term] = append(x[term], id)
		}
	}
}

func (x index) remove(term string, matches func(id string) bool) {
	x[term] = slices.DeleteFunc(x[term], matches)
	if len(x[term]) == 0 {
		delete(x, term)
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

// rowSelection names the rows that have one of the keys or one of the terms.
type rowSelection struct {
	Keys  []string `json:"keys,omitempty"`
	Terms []string `json:"terms,omitempty"`
}

func (x index) selecting(rows rowSelection) []string {
	ids := append(x.having(rows.Terms...), rows.Keys...)
	slices.Sort(ids)
	return slices.Compact(ids)
}

// WithTerms selects the records that have one of the terms.
func WithTerms(terms ...string) Selection { return Selection{Rows: &rowSelection{Terms: terms}} }

// WithKeys selects rows.
func WithKeys(keys ...string) Selection { return Selection{Rows: &rowSelection{Keys: keys}} }

// AnyWith returns one of this node's records with a term, without reading the others.
func (s *Set[T]) AnyWith(term string) (value T, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, id := range slices.Backward(s.index[term]) {
		if e := s.records[id]; !e.value.Expired(now) {
			return e.value, true
		}
	}
	return value, false
}

// termsOf returns the group and the terms of a record, or the terms of a row, which has no group.
func termsOf[T Record[T]](record T) []string {
	if row, ok := any(record).(interface{ terms() []string }); ok {
		return row.terms()
	}
	if indexed, ok := any(record).(Indexed); ok {
		return append(indexed.Terms(), record.Group())
	}
	return []string{record.Group()}
}

// termDeleted is that of all tombstones. No node has an empty name.
const termDeleted = "\x00"

func (r Row[V]) terms() []string {
	if r.Deleted {
		return append(r.Receipts.terms(), termDeleted)
	}
	if value, ok := any(r.Value).(Indexed); ok {
		return value.Terms()
	}
	return nil
}

// Having returns the values of this node's copy that have one of the terms. It orders them by their last
// change, the oldest first, so that random keys never decide between them.
func (t Table[V]) Having(terms ...string) []V {
	t.mu.Lock()
	defer t.mu.Unlock()
	ids := slices.DeleteFunc(t.index.having(terms...), func(id string) bool { return t.records[id].value.Deleted })
	slices.SortStableFunc(ids, func(a, b string) int { return cmp.Compare(t.records[a].value.At, t.records[b].value.At) })
	values := make([]V, len(ids))
	for i, id := range ids {
		values[i] = t.records[id].value.Value
	}
	return values
}

// RefreshHaving is Refresh for the rows that have one of the terms on any node.
func (t Table[V]) RefreshHaving(ctx context.Context, terms ...string) (silent []string) {
	return t.refreshRows(ctx, rowSelection{Terms: terms})
}

// RefreshForChange precedes the Change of an existing row. It fetches that row, and those that share a
// term with its next value. The function termsAfter derives these terms from the row's present value.
func (t Table[V]) RefreshForChange(ctx context.Context, key string, termsAfter func(V) []string) (silent []string) {
	nextTerms := func() []string {
		if value, found := t.Get(key); found {
			return termsAfter(value)
		}
		return nil
	}
	expected := nextTerms()
	silent = t.refreshRows(ctx, rowSelection{Keys: []string{key}, Terms: expected})
	if terms := nextTerms(); !slices.Equal(terms, expected) { // this node had missed a change of the row
		t.RefreshHaving(ctx, terms...)
	}
	return silent
}

// refreshRows adds the keys that match on this node, because such a row may have lost its term on another.
func (t Table[V]) refreshRows(ctx context.Context, rows rowSelection) (silent []string) {
	rows.Keys = t.keysOf(rows)
	return t.Refresh(ctx, Selection{Rows: &rows})
}

func (t Table[V]) keysOf(rows rowSelection) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.index.selecting(rows)
}
