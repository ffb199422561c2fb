package statestore

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc64"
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
	meta := tx.Bucket(metaBucket())
	before := binary.BigEndian.Uint64(meta.Get([]byte(checksumKey)))
	e := editor{tx: tx, sum: before}
	// bbolt splits pages only at the commit, so unsorted insertions would take quadratic time.
	for _, key := range slices.SortedFunc(maps.Keys(b), compareKeys) {
		err := e.apply(key, b[key])
		if err != nil {
			return false, fmt.Errorf("write %s %.64q: %w", key.table, key.group, err)
		}
	}
	if e.sum == before { // the file has these values already
		return false, nil
	}
	return true, meta.Put([]byte(checksumKey), binary.BigEndian.AppendUint64(nil, e.sum))
}

func compareKeys(a, b groupKey) int {
	return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.group, b.group))
}

// editor changes records, and keeps the file's checksum in step.
type editor struct {
	tx  *bolt.Tx
	sum uint64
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
	maps.Copy(values, c.records)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		err = e.set(bucket, table, slices.Concat(prefix, []byte(name)), values[name])
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *editor) set(bucket *bolt.Bucket, table, key, value []byte) error {
	old := bucket.Get(key)
	if old != nil {
		e.sum -= checksum(table, key, old)
	}
	if value == nil {
		return bucket.Delete(key)
	}
	e.sum += checksum(table, key, value)
	return bucket.Put(key, value)
}

// checksum is a record's share of the file's checksum, which is their sum. bbolt protects only its
// own header, and would return damaged values as they are.
func checksum(table, key, value []byte) uint64 {
	polynomial := crc64.MakeTable(crc64.ECMA) // returns a shared table
	sum := crc64.Update(0, polynomial, table)
	sum = crc64.Update(sum, polynomial, key)
	return crc64.Update(sum, polynomial, value)
}
