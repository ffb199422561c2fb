package statestore

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"
)

type groupKey struct {
	table Table
	group string
}

// change is what is queued for a group. A later write of a record replaces an earlier one, so the
// queue grows with the number of records and not with the number of writes.
type change struct {
	dropped bool              // before the records are written
	records map[string][]byte // nil deletes one
}

func (c *change) apply(later *change) {
	if later.dropped {
		c.dropped = true
		clear(c.records)
	}
	maps.Copy(c.records, later.records)
}

// get reports whether a change, which may be nil, decides a record's value.
func (c *change) get(name string) ([]byte, bool) {
	if c == nil {
		return nil, false
	}
	value, found := c.records[name]
	return value, found || c.dropped
}

// batch is the content of one transaction.
type batch map[groupKey]*change

func (b batch) of(key groupKey) *change {
	if b[key] == nil {
		b[key] = &change{records: map[string][]byte{}}
	}
	return b[key]
}

func (b batch) followedBy(later batch) batch {
	for key, c := range later {
		b.of(key).apply(c)
	}
	return b
}

// write reports whether the transaction has changed anything.
func (b batch) write(tx *bolt.Tx) (bool, error) {
	before := storedSums(tx)
	e := editor{tx: tx, sums: before}
	// bbolt splits pages only at the commit, so unsorted insertions would take quadratic time.
	for _, key := range slices.SortedFunc(maps.Keys(b), compareKeys) {
		err := e.apply(key, b[key])
		if err != nil {
			return false, fmt.Errorf("write %s %.64q: %w", key.table, key.group, err)
		}
	}
	if e.sums == before { // the file has these values already
		return false, nil
	}
	return true, writeMeta(tx, e.sums)
}

func compareKeys(a, b groupKey) int {
	return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.group, b.group))
}

// editor changes records, and keeps the file's checksums in step.
type editor struct {
	tx   *bolt.Tx
	sums sums
}

func (e *editor) apply(key groupKey, c *change) error {
	table := []byte(key.table)
	bucket, err := e.tx.CreateBucketIfNotExists(table)
	if err != nil {
		return err
	}
	prefix := []byte(key.group + separator)
	values := map[string][]byte{}
	if c.dropped {
		cursor := bucket.Cursor()
		for k, _ := cursor.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = cursor.Next() {
			values[string(k[len(prefix):])] = nil
		}
	}
	for name, value := range c.records {
		if values[name] = value; !expendable(table) {
			continue
		}
		if values[name+sealSuffix] = nil; value != nil {
			values[name+sealSuffix] = seal(table, slices.Concat(prefix, []byte(name)), value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		err = e.sums.set(bucket, table, slices.Concat(prefix, []byte(name)), values[name])
		if err != nil {
			return err
		}
	}
	return nil
}

// set changes a record, and the sums with it. A nil value deletes it.
func (s *sums) set(bucket *bolt.Bucket, table, key, value []byte) error {
	old := bucket.Get(key)
	if old != nil {
		s.add(table, -checksum(table, key, old))
	}
	if value == nil {
		return bucket.Delete(key)
	}
	s.add(table, checksum(table, key, value))
	return bucket.Put(key, value)
}
