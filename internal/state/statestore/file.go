package statestore

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// Version is that of the file's format. It changes when an earlier release would misread a record.
const Version = 3

// firstSealed is the first version whose events have their own checksums.
const firstSealed = 3

// growthStep replaces bbolt's 16 MiB, which is more than most nodes store.
const growthStep = 1 << 20

// The keys of the bucket meta.
const (
	versionKey        = "version"
	checksumKey       = "checksum"
	eventsChecksumKey = "events checksum"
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
	return fmt.Errorf("%w %s: it is damaged (%s). Replace it with a copy from 'fjord backup', "+
		"or move it out of its folder to start without its rooms and keys", ErrUnreadable, path, cause.Error())
}

// asDamage turns a pageError into ErrUnreadable.
func asDamage(path string, err error) error {
	if cause, panicked := errors.AsType[pageError](err); panicked {
		return damaged(path, cause)
	}
	return err
}

// create makes an empty state file. It gets its name when it is complete, so an incomplete file
// under that name is known to be damaged.
func create(path string) error {
	return durable.Replace(path, path+durable.DraftSuffix, func(draft string) error {
		db, err := bolt.Open(draft, fileMode, &bolt.Options{Timeout: time.Second})
		if err != nil {
			return err
		}
		err = db.Update(func(tx *bolt.Tx) error { return writeMeta(tx, sums{}) })
		return errors.Join(err, db.Close())
	})
}

// openFile verifies and locks a file, and first rewrites one that has a flaw. The caller has locked
// the folder. errInUse, ErrUnreadable, or an error of the file system.
func openFile(path string, log *slog.Logger) (db *bolt.DB, err error) {
	err = inspect(path, func(tx *bolt.Tx, found flaw) error {
		if found.cause == nil {
			return nil
		}
		// After a damaged header, bbolt uses the previous transaction, so events may be missing then too.
		err := durable.Replace(path, path+durable.DraftSuffix, func(draft string) error { return copyRecords(tx, draft, found, true) })
		if err != nil {
			return fmt.Errorf("repair it (%s): %w", found.cause.Error(), err)
		}
		log.Warn("Repaired the state file. Its rooms and keys are intact, and events may be lost. Check the disk", "file", path, "damage", found.cause)
		return nil
	})
	if err != nil {
		return nil, err
	}
	err = guard(func() (err error) {
		db, err = lock(path, bolt.Options{FreelistType: bolt.FreelistMapType})
		return err
	})
	return db, asDamage(path, err)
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
