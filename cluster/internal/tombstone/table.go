// Package tombstone records the deletions that a cluster without replicas has served
// while a node was absent, so that the node's rooms yield to them when it returns.
//
// A tombstone is a key and a time in Unix microseconds. It ends every room with that id, or every peer
// or component with that id, whose room was created earlier.
package tombstone

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/internal/logx"
	"github.com/fjord-media/fjord/internal/statestore"
	"github.com/fjord-media/fjord/room"
)

const (
	// Limit bounds a Table. Beyond it, the oldest tombstones are dropped.
	Limit = 100_000
	// MaxKey is above the length of any room id together with the id of a peer or component.
	MaxKey = 1024

	// sizeGroup is the record of ClusterSize. No key begins with the separator.
	sizeGroup = separator + "size"
	separator = "\n"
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
	times admit.Revocations[string]
	store *statestore.Store

	mu   sync.Mutex
	size int64
}

// Open reads the table from a store, which may be nil.
func Open(store *statestore.Store, log *slog.Logger) (*Table, error) {
	t := &Table{times: admit.Revocations[string]{Limit: Limit}, store: store}
	var stored []admit.Revocation[string]
	err := store.Groups(statestore.Tombstones, func(key string, records []statestore.Record) error {
		value, err := strconv.ParseInt(string(records[0].Value), 10, 64)
		if key == sizeGroup {
			t.size = value
		} else {
			stored = append(stored, admit.Revocation[string]{Key: key, Until: value})
		}
		return err
	})
	slices.SortFunc(stored, func(a, b admit.Revocation[string]) int { return cmp.Compare(a.Until, b.Until) })
	for _, r := range stored {
		t.times.Add(r.Key, r.Until)
	}
	warnings := logx.NewRepeats(log)
	t.times.OnChange(func(key string, at int64) {
		if at != 0 {
			t.put(key, at)
			return
		}
		store.Drop(statestore.Tombstones, key)
		warnings.Log(slog.LevelWarn, "tombstones", "too many rooms were deleted while a node was absent, dropping the oldest tombstones; "+
			"a node that has been absent since then may bring back a deleted room", "limit", Limit)
	})
	return t, err
}

func (t *Table) put(group string, value int64) {
	t.store.Put(statestore.Tombstones, group, "", strconv.AppendInt(nil, value, 10))
}

// Time is 0 for a key without a tombstone.
func (t *Table) Time(key string) int64 { return t.times.Until(key) }

// Next is the time for a new tombstone. It is later than the present one, whatever the clock says.
func (t *Table) Next(key string, at time.Time) int64 { return max(at.UnixMicro(), t.Time(key)+1) }

// Add raises the time of a key, and returns when that is on disk. room.ErrNotStored.
func (t *Table) Add(ctx context.Context, key string, at int64) error {
	t.times.Add(key, at)
	return room.AwaitStored(ctx, t.store, statestore.Tombstones, room.ID(key), nil)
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
