// Package tombstone records the deletions that a cluster without replicas has served, so that
// the rooms of a node that was absent, or has an old disk, yield to them when it returns.
//
// A tombstone is a key and a time in Unix microseconds. It ends every room with that id, or every peer
// or component with that id, whose room was created earlier.
package tombstone

import (
	"cmp"
	"container/list"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

const (
	// Limit bounds a Table. Beyond it, the oldest tombstones are dropped.
	Limit = 100_000
	// MaxKey is above the length of any room id together with the id of a peer or component.
	MaxKey = 1024

	// sizeGroup is the record of ClusterSize. No key begins with the separator.
	sizeGroup = separator + "size"
	// sinceGroup is the record of CompleteSince.
	sinceGroup = separator + "since"
	separator  = "\n"
)

// Key is that of a room if member is empty, and otherwise of its peer or component.
func Key(id room.ID, member string) string {
	if member == "" {
		return string(id)
	}
	return string(id) + separator + member
}

// Split is the inverse of Key.
func Split(key string) (id room.ID, member string) {
	first, member, _ := strings.Cut(key, separator)
	return room.ID(first), member
}

// Valid is false for a key that nothing can have, and that the state file could not store.
func Valid(key string) bool {
	id, member := Split(key)
	return id.Valid() && len(key) <= MaxKey && !strings.ContainsAny(member, "\x00"+separator)
}

// Table has the tombstones of a node. It is the format tombstones-1: each key is a group of the
// state file, whose one record is the time in decimal.
type Table struct {
	store  *statestore.Store
	needed func(key string, at int64) bool

	mu    sync.Mutex
	keys  map[string]*list.Element
	order list.List // of entries, the oldest first
	size  int64
	since int64
}

type entry struct {
	key string
	at  int64
}

// Open reads the table from a store, which may be nil. A tombstone outlasts the Limit while needed
// reports true. That function must not use the table.
func Open(store *statestore.Store, needed func(key string, at int64) bool) (*Table, error) {
	t := &Table{store: store, needed: needed, keys: map[string]*list.Element{}}
	var stored []entry
	err := store.Numbers(statestore.Tombstones, func(key string, value int64) {
		switch key {
		case sizeGroup:
			t.size = value
		case sinceGroup:
			t.since = value
		default:
			stored = append(stored, entry{key, value})
		}
	})
	slices.SortFunc(stored, func(a, b entry) int { return cmp.Compare(a.at, b.at) })
	for _, e := range stored {
		t.keys[e.key] = t.order.PushBack(&e)
	}
	return t, err
}

func entryOf(element *list.Element) *entry {
	e, _ := element.Value.(*entry) // the list has nothing else
	return e
}

func (t *Table) put(group string, value int64) {
	t.store.PutNumber(statestore.Tombstones, group, value)
}

// Time is 0 for a key without a tombstone.
func (t *Table) Time(key string) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if element := t.keys[key]; element != nil {
		return entryOf(element).at
	}
	return 0
}

// Deleted implements room.Deletions.
func (t *Table) Deleted(id room.ID, member string) int64 { return t.Time(Key(id, member)) }

// Next is the time for a new tombstone. It is later than the present one, whatever the clock says.
func (t *Table) Next(key string, at time.Time) int64 { return max(at.UnixMicro(), t.Time(key)+1) }

// Set raises the time of a key, and queues the write.
func (t *Table) Set(key string, at int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if earlier := t.keys[key]; earlier != nil {
		if entryOf(earlier).at >= at {
			return
		}
		t.order.Remove(earlier)
	}
	t.keys[key] = t.order.PushBack(&entry{key, at})
	t.put(key, at)
	for range min(2, len(t.keys)-Limit) { // the second makes up for one that was needed
		oldest := t.order.Front()
		e := entryOf(oldest)
		if t.needed(e.key, e.at) {
			t.order.MoveToBack(oldest)
			continue
		}
		t.order.Remove(oldest)
		delete(t.keys, e.key)
		t.store.Drop(statestore.Tombstones, e.key)
	}
}

// Await returns when the time of a key is on disk. room.ErrNotStored.
func (t *Table) Await(ctx context.Context, key string) error {
	return roomactor.AwaitStored(ctx, t.store, statestore.Tombstones, room.ID(key), nil)
}

// CompleteSince is the time from which the table has recorded the deletions of a cluster, or 0. Earlier ones
// were recorded by release 0.5.0 or earlier, or in a state file that is lost.
func (t *Table) CompleteSince() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.since
}

// Begin sets CompleteSince, unless it is set.
func (t *Table) Begin(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since == 0 {
		t.since = now.UnixMicro()
		t.put(sinceGroup, t.since)
	}
}

// MarkIncomplete resets CompleteSince.
func (t *Table) MarkIncomplete() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since = 0
	t.store.Drop(statestore.Tombstones, sinceGroup)
}

// ClusterSize is the most Fjord nodes that are known to have been connected at once, or 0. It lets
// a node that has restarted notice that another is still absent.
func (t *Table) ClusterSize() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return int(t.size)
}

// RaiseClusterSize does nothing for a smaller size.
func (t *Table) RaiseClusterSize(size int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if int64(size) > t.size {
		t.size = int64(size)
		t.put(sizeGroup, t.size)
	}
}

// ResetClusterSize records that the other nodes are not expected to return.
func (t *Table) ResetClusterSize() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.size = 0
	t.store.Drop(statestore.Tombstones, sizeGroup)
}
