package statestore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"
)

// Errors of Store.Err that the node cannot recover from by itself.
var (
	// ErrDetached says that the open file no longer has its path, so the next start would not find it.
	ErrDetached = errors.New("the state file was deleted, moved or replaced while the server runs")
	// ErrBroken says that the open file no longer has what the node has written.
	ErrBroken = errors.New("the state file was damaged or overwritten while the server runs")
)

// disk is the open file. It notices what other programs do to that file.
type disk struct {
	db     *bolt.DB
	path   string
	opened fs.FileInfo
	lastTx int                   // only the writer uses it
	broken atomic.Pointer[error] // bbolt may hold its locks after a panic, so nothing calls it again
}

func newDisk(db *bolt.DB, path string) *disk {
	d := &disk{db: db, path: path}
	d.opened, _ = os.Stat(path)                                             // without it, only a deletion is noticed
	_ = db.View(func(tx *bolt.Tx) error { d.lastTx = tx.ID(); return nil }) // fails only after Close
	return d
}

// pageError is a panic of bbolt.
type pageError string

func (e pageError) Error() string { return string(e) }

// guard returns a pageError for a panic. bbolt maps the file into memory, and panics or faults on
// pages that are damaged or missing.
func guard(use func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			if _, fault := cause.(interface{ Addr() uintptr }); fault {
				cause = "it refers to pages that it does not have, as a truncated file does"
			}
			err = pageError(fmt.Sprintf("%.200v", cause))
		}
	}()
	return use()
}

func (d *disk) use(call func() error) error {
	if err := d.broken.Load(); err != nil {
		return *err
	}
	err := guard(func() (err error) {
		defer func() {
			if v := recover(); v != nil {
				err = ownPanic(v)
			}
		}()
		return call()
	})
	if _, damage := errors.AsType[pageError](err); damage {
		err = fmt.Errorf("%w: %s: %w", ErrBroken, d.path, err)
		d.broken.Store(&err)
	}
	return err
}

func (d *disk) view(read func(*bolt.Tx) error) error {
	return d.use(func() error { return d.db.View(read) })
}

// commit also writes to a file that has lost its path, so that a backup has the changes.
func (d *disk) commit(b batch) error {
	err := d.use(func() error {
		tx, err := d.db.Begin(true)
		if err != nil {
			return err
		}
		defer func() { _ = tx.Rollback() }() // fails after a commit
		if tx.ID() <= d.lastTx {
			return pageError("it has an earlier state")
		}
		d.lastTx = tx.ID() - 1
		changed, err := b.write(tx)
		if err != nil || !changed {
			return err
		}
		if err = tx.Commit(); err == nil {
			d.lastTx++
		}
		return err
	})
	if err != nil {
		return err
	}
	return d.check()
}

// check returns ErrBroken, ErrDetached or nil.
func (d *disk) check() error {
	if err := d.broken.Load(); err != nil {
		return *err
	}
	now, err := os.Stat(d.path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && d.opened != nil && !os.SameFile(d.opened, now) {
		return fmt.Errorf("%w: %s", ErrDetached, d.path)
	}
	return nil
}

func (d *disk) close() error { return d.use(d.db.Close) }
