package statestore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/fjord-media/fjord/internal/base/run"
)

func TestOwnPanicDoesNotBreakTheFile(t *testing.T) {
	db, err := bolt.Open(filepath.Join(t.TempDir(), "state.db"), fileMode, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	d := &disk{db: db}
	var empty []byte
	err = d.view(func(tx *bolt.Tx) error { _ = empty[tx.ID()]; return nil })
	if _, ok := errors.AsType[*run.PanicError](err); !ok {
		t.Errorf("a reader's panic gives %v", err)
	}
	if err := d.view(func(*bolt.Tx) error { return nil }); err != nil {
		t.Errorf("the next read gives %v", err)
	}
	if err := d.view(func(tx *bolt.Tx) error { return tx.Rollback() }); !errors.Is(err, ErrBroken) { // bbolt panics
		t.Errorf("bbolt's panic gives %v", err)
	}
}

// A value points into the mapped file, so the fault happens in the reader's code, and not in bbolt's.
func TestTruncationUnderAReaderBreaksTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	db, err := bolt.Open(path, fileMode, nil)
	must(t, err)
	defer db.Close()

	name := []byte("a")
	must(t, db.Update(func(tx *bolt.Tx) error {
		bucket, err := tx.CreateBucket(name)
		if err != nil {
			return err
		}
		return bucket.Put(name, make([]byte, os.Getpagesize())) // bbolt may copy a smaller one
	}))

	err = newDisk(db, path).view(func(tx *bolt.Tx) error {
		value := tx.Bucket(name).Get(name)
		must(t, os.Truncate(path, 0))
		return fmt.Errorf("has read %d", value[0])
	})
	if !errors.Is(err, ErrBroken) {
		t.Errorf("%v, want %v", err, ErrBroken)
	}
}
