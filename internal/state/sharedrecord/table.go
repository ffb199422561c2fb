package sharedrecord

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// tombstoneLife is how long a deletion is remembered. A node that was absent for longer brings the record back.
const tombstoneLife = 30 * 24 * time.Hour

// MaxRows bounds the rows of a Table, without the deleted ones.
const MaxRows = 100_000

// ErrFull refuses a row beyond MaxRows.
var ErrFull = errors.New("too many records")

// Row is a Record that a backend creates, replaces and deletes. The latest change wins, but a deletion
// wins over all, so a key must not be used again.
type Row[V any] struct {
	Key     string `json:"key"`
	At      int64  `json:"at"` // in Unix nanoseconds
	Deleted bool   `json:"deleted,omitempty"`
	Kept    bool   `json:"kept,omitzero"` // see Options.KeepsDeletions
	Value   V      `json:"value,omitzero"`
	// Receipts are only in a tombstone that is Kept.
	Receipts receipts `json:"receipts,omitempty"`
}

// ID implements Record.
func (r Row[V]) ID() string { return r.Key }

// Group implements Record.
func (Row[V]) Group() string { return "" }

// Expired implements Record.
func (r Row[V]) Expired(now time.Time) bool {
	return r.Deleted && !r.Kept && now.Sub(time.Unix(0, r.At)) > tombstoneLife
}

// Merged implements Record.
func (r Row[V]) Merged(o Row[V]) Row[V] {
	wins := o.At > r.At
	if r.Deleted != o.Deleted {
		wins = o.Deleted
	} else if r.At == o.At {
		own, _ := json.Marshal(r.Value) // plain data
		other, _ := json.Marshal(o.Value)
		wins = bytes.Compare(other, own) > 0
	}
	all := r.Receipts.merged(o.Receipts)
	if wins {
		r = o
	}
	r.Receipts = all
	return r
}

// Table is a Set of rows. Values are never changed in place.
type Table[V any] struct{ *Set[Row[V]] }

// OpenTable is Open.
func OpenTable[V any](kind string, o Options) (Table[V], error) {
	s, err := Open[Row[V]](kind, o)
	return Table[V]{s}, err
}

// Write returns when a value is on this node's disk, and on the nodes that respond. After
// statestore.ErrNotStored nothing has changed. ErrFull.
//
// Use Change for a value that depends on what the table has.
func (t Table[V]) Write(ctx context.Context, key string, value V) error {
	row, err := t.write(ctx, key, value)
	if err == nil {
		t.send(ctx, []Row[V]{row})
	}
	return err
}

// Change is Write for the result of decide, which sees all earlier changes of the table at this node.
// Later ones wait for it, so decide must not ask other nodes. Between nodes, the latest change wins.
func (t Table[V]) Change(ctx context.Context, key string, decide func() (V, error)) error {
	row, err := t.writeInTurn(ctx, key, decide)
	if err == nil {
		t.send(ctx, []Row[V]{row})
	}
	return err
}

func (t Table[V]) writeInTurn(ctx context.Context, key string, decide func() (V, error)) (Row[V], error) {
	select {
	case t.changing <- struct{}{}:
		defer func() { <-t.changing }()
	case <-ctx.Done():
		return Row[V]{}, reason.Errorf(statestore.ErrNotStored, "earlier changes are still being written: %w", ctx.Err())
	}
	value, err := decide()
	if err != nil {
		return Row[V]{}, err
	}
	return t.write(ctx, key, value)
}

func (t Table[V]) write(ctx context.Context, key string, value V) (Row[V], error) {
	row := Row[V]{Key: key, At: time.Now().UnixNano(), Value: value}
	if old := t.Local(Selection{ID: key}); len(old) > 0 {
		row.At = max(row.At, old[0].At+1)
	} else if t.Len() >= MaxRows {
		return row, ErrFull
	}
	return row, t.commit(ctx, row)
}

// Delete replaces a row that this node has with a tombstone, which has none of the value's secrets. That is
// in force also after statestore.ErrNotStored, so that a leaked secret can be revoked while the disk is full.
//
// Call it also if Find has not found the key, and prefer its error: a client takes "not found" for
// success, so the retry of a deletion must fail until the tombstone is on disk.
func (t Table[V]) Delete(ctx context.Context, key string) error {
	t.mu.Lock()
	old, known := t.records[key]
	t.mu.Unlock()
	if !known {
		return nil
	}
	if !old.value.Deleted {
		tombstone := []Row[V]{{Key: key, At: time.Now().UnixNano(), Deleted: true, Kept: t.options.KeepsDeletions, Receipts: t.newReceipts()}}
		t.receive(tombstone)
		t.send(ctx, tombstone)
	}
	return t.options.Store.Await(ctx, statestore.Shared, t.kind)
}

// Get reads this node's copy.
func (t Table[V]) Get(key string) (value V, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, found := t.records[key]
	return e.value.Value, found && !e.value.Deleted
}

// Deleted reports whether this node has the tombstone of a key.
func (t Table[V]) Deleted(key string) bool { return t.row(key).Deleted }

func (t Table[V]) row(key string) Row[V] {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.records[key].value
}

// Empty reports whether this node has neither a row nor a tombstone.
func (t Table[V]) Empty() bool { return t.size() == 0 }

// HasDeleted reports whether this node has any tombstone.
func (t Table[V]) HasDeleted() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.index[termDeleted]) > 0
}

// Len counts the rows of this node's copy, without the tombstones.
func (t Table[V]) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.records) - len(t.index[termDeleted])
}

// Find is Get, but asks the other nodes for a key that this one lacks. If it is not found, silent
// names the nodes that may have it.
func (t Table[V]) Find(ctx context.Context, key string) (value V, found bool, silent []string) {
	if key != "" && len(t.Local(Selection{ID: key})) == 0 {
		silent = t.Refresh(ctx, Selection{ID: key})
	}
	value, found = t.Get(key)
	return value, found, silent
}

// Values are those of this node's copy, sorted by key.
func (t Table[V]) Values() (values []V) {
	for _, r := range t.Local(Selection{}) {
		if !r.Deleted {
			values = append(values, r.Value)
		}
	}
	return values
}

// List is Values after a Fetch.
func (t Table[V]) List(ctx context.Context) []V {
	t.Refresh(ctx, Selection{})
	return t.Values()
}

func (t Table[V]) size() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.records)
}
