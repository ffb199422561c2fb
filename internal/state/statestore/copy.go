package statestore

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strconv"
	"time"

	bolt "go.etcd.io/bbolt"
)

// copyBatch bounds the bytes of one transaction, and so the memory. A record costs recordOverhead more.
const (
	copyBatch      = 1 << 20
	recordOverhead = 128
)

// The record of the table Events which says that the log may lack events, because the file is a
// backup or was damaged. The log deletes it.
const (
	GapGroup = "log"
	GapName  = "gap"
)

// copier writes the records of a file to a new one, which so has no free page with a deleted record.
type copier struct {
	from    *bolt.Tx
	pages   residentPages
	to      *bolt.DB
	tx      *bolt.Tx
	batched int
	sums    sums
}

// copyRecords writes a file that verifyRecords has accepted to an empty one, which it does not sync.
// The copy has the same version. gap adds the record GapName.
func copyRecords(from *bolt.Tx, draft string, found flaw, gap bool) error {
	to, err := bolt.Open(draft, fileMode, &bolt.Options{Timeout: time.Second, NoSync: true, NoGrowSync: true})
	if err != nil {
		return err
	}
	defer to.Close() // it has nothing left to write
	c := &copier{from: from, pages: residentPages{tx: from}, to: to}
	if c.tx, err = to.Begin(true); err != nil {
		return err
	}
	defer func() {
		if c.tx != nil {
			_ = c.tx.Rollback() // fails after a commit
		}
	}()
	defer c.pages.release()
	err = eachTable(from, func(table []byte, bucket *bolt.Bucket) error {
		if found.events && expendable(table) {
			return c.salvage(table, bucket)
		}
		return bucket.ForEach(func(key, value []byte) error { return c.put(table, key, value) })
	})
	if err == nil && gap {
		err = c.putSealed([]byte(Events), []byte(GapGroup+separator+GapName), []byte("true"))
	}
	if err == nil {
		err = c.finish()
	}
	if err != nil {
		return err
	}
	return to.View(func(tx *bolt.Tx) error { return os.Truncate(draft, tx.Size()) })
}

func (c *copier) finish() error {
	err := writeMeta(c.tx, c.sums)
	version := c.from.Bucket(metaBucket()).Get([]byte(versionKey))
	if err == nil && string(version) != strconv.Itoa(Version) { // its conversion follows
		meta := c.tx.Bucket(metaBucket())
		err = errors.Join(meta.Put([]byte(versionKey), version), meta.Delete([]byte(eventsChecksumKey)))
	}
	if err != nil {
		return err
	}
	return c.tx.Commit()
}

// salvage copies the records that match their seals. It reads from both ends, because a cursor
// cannot pass a damaged page.
func (c *copier) salvage(table []byte, bucket *bolt.Bucket) error {
	for _, forward := range []bool{true, false} {
		cursor := bucket.Cursor()
		move, next := cursor.First, cursor.Next
		if !forward {
			move, next = cursor.Last, cursor.Prev
		}
		// A damaged branch may form a loop, and no table has more records than the file has bytes.
		for range c.from.Size() / 16 {
			var key, value []byte
			if guard(func() error { key, value = move(); return nil }) != nil {
				break
			}
			if move = next; key == nil {
				return nil
			}
			if c.pages.read(key, value); !isSealed(bucket, table, key, value) {
				continue
			}
			if err := c.putSealed(table, key, value); err != nil {
				return err
			}
		}
	}
	return nil
}

func isSealed(bucket *bolt.Bucket, table, key, value []byte) (intact bool) {
	_ = guard(func() error { // a panic leaves it false
		intact = len(key) <= bolt.MaxKeySize && bytes.Equal(bucket.Get(slices.Concat(key, []byte(sealSuffix))), seal(table, key, value))
		return nil
	})
	return intact
}

func (c *copier) putSealed(table, key, value []byte) error {
	if err := c.put(table, key, value); err != nil {
		return err
	}
	return c.put(table, slices.Concat(key, []byte(sealSuffix)), seal(table, key, value))
}

func (c *copier) put(table, key, value []byte) error {
	bucket, err := c.tx.CreateBucketIfNotExists(table)
	if err != nil {
		return err
	}
	bucket.FillPercent = 1
	if err = c.sums.set(bucket, table, key, value); err != nil {
		return err
	}
	c.pages.read(key, value)
	if c.batched += len(key) + len(value) + recordOverhead; c.batched < copyBatch {
		return nil
	}
	c.batched = 0
	(&residentPages{tx: c.tx}).release()
	if err = c.tx.Commit(); err == nil {
		c.tx, err = c.to.Begin(true)
	}
	return err
}
