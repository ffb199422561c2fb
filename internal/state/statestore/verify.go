package statestore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"os"
	"strconv"
	"time"

	bolt "go.etcd.io/bbolt"
)

// sealSuffix makes the key of a seal, which is the checksum of one record of an expendable table. It
// sorts next to that record, so both are in one page. Records from before version 3 have no seal.
const sealSuffix = "\x00seal"

// expendable reports whether a node may lose records of a table, and continue.
func expendable(table []byte) bool { return Table(table) == Events || Table(table) == Connections }

// checksum is a record's share of the file's checksum, which is their sum. bbolt protects only its
// own header, and would return damaged values as they are.
func checksum(table, key, value []byte) uint64 {
	polynomial := crc64.MakeTable(crc64.ECMA) // returns a shared table
	sum := crc64.Update(0, polynomial, table)
	sum = crc64.Update(sum, polynomial, key)
	return crc64.Update(sum, polynomial, value)
}

func seal(table, key, value []byte) []byte {
	return binary.BigEndian.AppendUint64(nil, checksum(table, key, value))
}

// sums are the checksums of all tables, and of the expendable ones.
type sums struct{ all, events uint64 }

func (s *sums) add(table []byte, sum uint64) {
	if s.all += sum; expendable(table) {
		s.events += sum
	}
}

func (s sums) essential() uint64 { return s.all - s.events }

func storedSums(tx *bolt.Tx) (s sums) {
	meta := tx.Bucket(metaBucket())
	s.all = binary.BigEndian.Uint64(meta.Get([]byte(checksumKey)))
	if events := meta.Get([]byte(eventsChecksumKey)); events != nil {
		s.events = binary.BigEndian.Uint64(events)
	}
	return s
}

// writeMeta gives a file the present Version.
func writeMeta(tx *bolt.Tx, s sums) error {
	meta, err := tx.CreateBucketIfNotExists(metaBucket())
	if err != nil {
		return err
	}
	return errors.Join(
		meta.Put([]byte(versionKey), []byte(strconv.Itoa(Version))),
		meta.Put([]byte(checksumKey), binary.BigEndian.AppendUint64(nil, s.all)),
		meta.Put([]byte(eventsChecksumKey), binary.BigEndian.AppendUint64(nil, s.events)))
}

// eachTable visits all buckets but meta.
func eachTable(tx *bolt.Tx, visit func(table []byte, bucket *bolt.Bucket) error) error {
	return tx.ForEach(func(table []byte, bucket *bolt.Bucket) error {
		if bytes.Equal(table, metaBucket()) {
			return nil
		}
		return visit(table, bucket)
	})
}

// sumTables reads all records. eventsErr is a damaged page of an expendable table. The caller guards against others.
func sumTables(tx *bolt.Tx) (s sums, eventsErr error) {
	pages := residentPages{tx: tx}
	defer pages.release()
	_ = eachTable(tx, func(table []byte, bucket *bolt.Bucket) error { // returns only the errors of this function
		read := func() error {
			return bucket.ForEach(func(key, value []byte) error {
				s.add(table, checksum(table, key, value))
				pages.read(key, value)
				return nil
			})
		}
		if !expendable(table) {
			return read()
		}
		eventsErr = errors.Join(eventsErr, guard(read))
		return nil
	})
	return s, eventsErr
}

// ErrNewer is the ErrUnreadable of a file that a later release has written.
var ErrNewer = fmt.Errorf("%w", ErrUnreadable)

// flaw is damage that has spared all tables but the expendable ones.
type flaw struct {
	cause  error // nil: there is none
	events bool  // records are lost; otherwise only bbolt's structure is damaged
}

// verifyRecords compares the records with their checksums. ErrUnreadable.
func verifyRecords(tx *bolt.Tx, path string) (flaw, error) {
	meta := tx.Bucket(metaBucket())
	if meta == nil {
		return flaw{}, damaged(path, errors.New("it has no version"))
	}
	version, err := strconv.Atoi(string(meta.Get([]byte(versionKey))))
	if err != nil {
		return flaw{}, damaged(path, err)
	}
	if version > Version {
		return flaw{}, fmt.Errorf("%w %s: it has version %d, and this release of Fjord reads up to version %d. "+
			"Run the release that wrote it, or replace it with a copy from 'fjord backup' of this release", ErrNewer, path, version, Version)
	}
	want := storedSums(tx)
	got, eventsErr := sumTables(tx)
	if eventsErr == nil && got.all == want.all {
		if version >= firstSealed && got != want {
			return flaw{cause: errors.New("the checksum of its events is wrong")}, nil
		}
		return flaw{}, nil
	}
	if eventsErr == nil {
		eventsErr = errors.New("its checksum is wrong")
	}
	if version < firstSealed || got.essential() != want.essential() {
		return flaw{}, damaged(path, eventsErr)
	}
	return flaw{eventsErr, true}, nil
}

// verify also checks bbolt's structure, so no process may write to the file. ErrUnreadable.
func verify(tx *bolt.Tx, path string) (flaw, error) {
	if info, err := os.Stat(path); err == nil && info.Size() < tx.Size() {
		return flaw{}, damaged(path, fmt.Errorf("it has %d of %d bytes", info.Size(), tx.Size()))
	}
	found, err := verifyRecords(tx, path)
	if err != nil || found.cause != nil {
		return found, err
	}
	// Check runs on a goroutine of its own, where a fault would end the process. So it comes after all
	// pages have been read. It finds a list of free pages that includes pages in use.
	pages := residentPages{tx: tx}
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for problems := tx.Check(); ; {
		select {
		case <-ticker.C:
			pages.release()
		case problem, more := <-problems:
			if !more {
				return found, nil
			}
			found.cause = problem
		}
	}
}

// Verify checks a copy of any version that no process has open. It accepts no damage at all.
// ErrUnreadable, which may be ErrNewer, or an error of the file system.
func Verify(path string) error {
	return inspect(path, func(_ *bolt.Tx, found flaw) error {
		if found.cause != nil {
			return damaged(path, found.cause)
		}
		return nil
	})
}

// inspect verifies a file, and passes it on unless an essential record is damaged. It opens the file
// read-only, because bbolt may write to one that it opens for writing.
func inspect(path string, use func(*bolt.Tx, flaw) error) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if info.Size() == 0 { // bbolt would initialize it
		return damaged(path, errors.New("it is empty"))
	}
	err = guard(func() error {
		db, err := lock(path, bolt.Options{ReadOnly: true, PreLoadFreelist: true})
		if err != nil {
			return err
		}
		defer db.Close()
		return db.View(func(tx *bolt.Tx) error {
			found, err := verify(tx, path)
			if err != nil {
				return err
			}
			return use(tx, found)
		})
	})
	return asDamage(path, err)
}
