package statestore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// Version is that of the file's format. It changes when an earlier release would misread a record.
const Version = 2

// growthStep replaces bbolt's 16 MiB, which is more than most nodes store.
const growthStep = 1 << 20

// The keys of the bucket meta.
const (
	versionKey  = "version"
	checksumKey = "checksum"
)

func metaBucket() []byte { return []byte("meta") }

// Errors of Open. The errors that wrap them name the file and the remedy.
var (
	// ErrUnavailable says that the node has no state file and cannot create one, so it may run without one.
	ErrUnavailable = errors.New("no state file can be written")
	// ErrUnreadable says that the node's file is damaged or of a newer version. Open has not changed it.
	ErrUnreadable = errors.New("cannot read the state file")

	errInUse = errors.New("another process uses")
)

func inUse(path string) error { return fmt.Errorf("%w %s", errInUse, path) }

func damaged(path string, cause error) error {
	return fmt.Errorf("%w %s: it is damaged (%w). Replace it with a copy from 'fjord backup', "+
		"or move it out of its folder to start without its rooms and keys", ErrUnreadable, path, cause)
}

// create makes an empty state file. It gets its name when it is complete, so an incomplete file
// under that name is known to be damaged.
func create(path string) error {
	return replaceFile(path, func(draft string) error {
		db, err := bolt.Open(draft, fileMode, &bolt.Options{Timeout: time.Second})
		if err != nil {
			return err
		}
		err = db.Update(func(tx *bolt.Tx) error {
			meta, err := tx.CreateBucket(metaBucket())
			if err != nil {
				return err
			}
			return errors.Join(meta.Put([]byte(versionKey), []byte(strconv.Itoa(Version))), meta.Put([]byte(checksumKey), make([]byte, 8)))
		})
		return errors.Join(err, db.Close())
	})
}

// openFile locks and verifies a file. errInUse, ErrUnreadable, or an error of the file system.
func openFile(path string) (db *bolt.DB, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Size() == 0 { // bbolt would initialize it
		return nil, damaged(path, errors.New("it is empty"))
	}
	err = guard(func() error {
		// Verification is read-only, because bbolt may write to a file when it opens it for writing.
		db, err = lock(path, bolt.Options{ReadOnly: true, PreLoadFreelist: true})
		if err == nil {
			err = verifyAndClose(db, path)
		}
		if err == nil {
			db, err = lock(path, bolt.Options{FreelistType: bolt.FreelistMapType})
		}
		return err
	})
	if cause, panicked := errors.AsType[pageError](err); panicked {
		err = damaged(path, cause)
	}
	if err != nil {
		return nil, err
	}
	return db, nil
}

func lock(path string, o bolt.Options) (*bolt.DB, error) {
	o.Timeout = time.Millisecond // 0 would wait forever
	db, err := bolt.Open(path, fileMode, &o)
	_, ofFileSystem := errors.AsType[*fs.PathError](err)
	_, ofKernel := errors.AsType[syscall.Errno](err)
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return nil, inUse(path)
	case err != nil && !ofFileSystem && !ofKernel:
		return nil, damaged(path, err)
	case err == nil:
		db.AllocSize = growthStep
	}
	return db, err
}

func verifyAndClose(db *bolt.DB, path string) error {
	defer db.Close()
	return db.View(func(tx *bolt.Tx) error {
		meta := tx.Bucket(metaBucket())
		if meta == nil {
			return damaged(path, errors.New("it has no version"))
		}
		version, err := strconv.Atoi(string(meta.Get([]byte(versionKey))))
		if err == nil && version > Version {
			return fmt.Errorf("%w %s: it has version %d, and this release of Fjord reads up to version %d. "+
				"Run the release that wrote it, or replace it with a copy from 'fjord backup' of this release", ErrUnreadable, path, version, Version)
		}
		if err == nil {
			err = verify(tx, path)
		}
		if err != nil {
			return damaged(path, err)
		}
		return nil
	})
}

func verify(tx *bolt.Tx, path string) error {
	info, err := os.Stat(path)
	if err == nil && info.Size() < tx.Size() {
		return fmt.Errorf("it has %d of %d bytes", info.Size(), tx.Size())
	}
	var sum uint64
	err = tx.ForEach(func(table []byte, bucket *bolt.Bucket) error {
		if string(table) == string(metaBucket()) {
			return nil
		}
		return bucket.ForEach(func(key, value []byte) error {
			sum += checksum(table, key, value)
			return nil
		})
	})
	if err == nil && sum != binary.BigEndian.Uint64(tx.Bucket(metaBucket()).Get([]byte(checksumKey))) {
		err = errors.New("its checksum is wrong")
	}
	if err != nil {
		return err
	}
	// Check runs on a goroutine of its own, where a fault would end the process. So it comes after all
	// pages have been read here. It finds a list of free pages that includes pages in use.
	for problem := range tx.Check() {
		err = problem
	}
	return err
}
