package statestore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/machine"
)

// Folder is where the state files are, below FJ_RESOURCES_BASE_PATH.
const Folder = "state"

const (
	// The file has the signing key and the credentials of cameras.
	folderMode = 0o700
	fileMode   = 0o600

	// predecessorWait covers a process that has closed its ports and still sends its last webhooks.
	predecessorWait = 10 * time.Second
	lockRetry       = 50 * time.Millisecond
	// A node that waits logs that after firstNotice, and then every noticePeriod.
	firstNotice  = 2 * time.Second
	noticePeriod = 30 * time.Second
)

var errUnusable = errors.New("cannot use the stored state")

// Options of Open.
type Options struct {
	Base   string // FJ_RESOURCES_BASE_PATH
	Node   string // the Erlang node name; "" without distribution
	Port   int    // FJ_PORT, which tells apart nodes of one machine whose names change
	Logger *slog.Logger
	// Stop ends the wait for a file that another process holds. It may be nil.
	Stop    <-chan struct{}
	Machine machine.Machine // nil: the real one
	// SealingKey encrypts secrets, see Store.Seal; empty: the file has its own.
	SealingKey []byte
}

// Open opens this node's file, or creates it if the node has none. It waits as long as another
// process holds that file. Only ErrUnavailable allows the node to run without one.
func Open(o Options) (*Store, error) {
	began, notice := time.Now(), firstNotice
	for {
		s, err := tryOpen(o, time.Since(began) >= predecessorWait)
		if !errors.Is(err, errInUse) {
			return s, err
		}
		if time.Since(began) >= notice {
			notice += noticePeriod
			o.Logger.Warn("Waiting for the state file; this node is not ready until then. Stop the process that uses it, "+
				"or give this node another FJ_RESOURCES_BASE_PATH", "reason", err)
		}
		select {
		case <-o.Stop:
			return nil, err
		case <-time.After(lockRetry):
		}
	}
}

// tryOpen does not wait, because other nodes need the folder's lock meanwhile. overdue says that a
// predecessor would have ended by now.
func tryOpen(o Options, overdue bool) (*Store, error) {
	folder := filepath.Join(o.Base, Folder)
	err := durable.MkdirAll(o.Base, 0o755) // web servers read recordings from it
	if err == nil {
		err = durable.MkdirAll(folder, folderMode)
	}
	if err != nil && !mayExist(folder) {
		return nil, unavailable(folder, err)
	}
	directory, err := lockFolder(folder)
	if err != nil {
		return nil, unusable(folder, err)
	}
	defer directory.Close()
	files, err := listFiles(folder, o)
	if err != nil {
		return nil, unusable(folder, err)
	}
	db, taken, err := files.take(overdue)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(folder, o.fileName())
	if db != nil {
		path = files.rename(taken)
	} else if err = create(path); err != nil {
		return nil, unavailable(folder, err)
	} else if db, err = openFile(path, o.Logger); err != nil {
		return nil, unavailable(folder, errors.Join(err, os.Remove(path)))
	}
	files.warnOfUnused(taken)
	if err := upgrade(db, path, o.Logger); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	if db, err = compact(db, path, o.Logger); err != nil {
		return nil, unusable(path, err)
	}
	_ = os.Chmod(path, fileMode)     // of a restored copy; some file systems have no modes
	err = durable.SyncFolder(folder) // the operator may just have restored the file
	if err != nil {
		return nil, unusable(folder, errors.Join(err, db.Close()))
	}
	s := newStore(db, path, o.Logger, cmp.Or[machine.Machine](o.Machine, machine.System{}))
	s.chooseSealingKey(o.SealingKey)
	removeOldCopies(folder, s.ExpiryTime(), o.Logger)
	s.created = taken.path == ""
	s.warnOfIgnored()
	if taken.match == copied { // the backups of earlier versions lack the record
		s.Put(Events, GapGroup, GapName, []byte("true"))
	}
	return s, nil
}

// mayExist is also true for a folder whose parent exists and is closed to this user.
func mayExist(folder string) bool {
	_, err := os.Lstat(folder)
	if errors.Is(err, fs.ErrPermission) {
		_, err = os.Lstat(filepath.Dir(folder))
	}
	return err == nil
}

func unavailable(folder string, cause error) error {
	return fmt.Errorf("%w in %s: %w", ErrUnavailable, folder, cause)
}

// unusable adds the remedy to an error of the file system.
func unusable(path string, cause error) error {
	if errors.Is(cause, errInUse) || errors.Is(cause, ErrUnreadable) {
		return cause
	}
	remedy := "Repair or mount that disk"
	switch {
	case errors.Is(cause, fs.ErrPermission):
		remedy = fmt.Sprintf("Give it to the server's user with 'chown -R %d', and make it writable", os.Geteuid())
	case errors.Is(cause, syscall.EROFS):
		remedy = "Mount its disk writable"
	case errors.Is(cause, syscall.ENOSPC):
		remedy = "Free space on its disk"
	}
	return fmt.Errorf("%w in %s: %w. %s. To start without its rooms and keys, set another FJ_RESOURCES_BASE_PATH", errUnusable, path, cause, remedy)
}

// lockFolder lets one starting node at a time choose its file. Closing the result unlocks it. errInUse.
func lockFolder(folder string) (*os.File, error) {
	directory, err := os.Open(folder)
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(directory.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, errors.Join(inUse(folder), directory.Close())
	}
	return directory, nil // some file systems cannot lock a folder
}
