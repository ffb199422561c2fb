package statestore

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
)

// Folder is where the state files are, below FJ_RESOURCES_BASE_PATH.
const Folder = "state"

const (
	extension = ".db"
	// standalone takes the place of the name of a node without distribution.
	standalone = "standalone"
	// maxName keeps a file's name within the 255 bytes that file systems allow.
	maxName = 200

	// The file has the signing key and the credentials of cameras.
	folderMode = 0o700
	fileMode   = 0o600

	// predecessorWait covers a process that has closed its ports and still sends its last webhooks.
	predecessorWait = 10 * time.Second
	// folderWait covers another node that verifies a large file.
	folderWait = 30 * time.Second
)

// Options of Open.
type Options struct {
	Base   string // FJ_RESOURCES_BASE_PATH
	Node   string // the Erlang node name; "" without distribution
	Port   int    // FJ_PORT, which tells apart nodes of one machine whose names change
	Logger *slog.Logger
	// BeforeCommit may block, as a stalled disk does. It may be nil.
	BeforeCommit func()
}

func (o Options) namePart() string {
	name := url.PathEscape(cmp.Or(o.Node, standalone))
	return name[:min(len(name), maxName)] + "_"
}

func (o Options) portPart() string { return "_" + strconv.Itoa(o.Port) + extension }
func (o Options) fileName() string { return o.namePart() + o.portPart()[1:] }

// Open opens this node's file, and creates it if necessary. ErrUnavailable, ErrUnreadable.
//
// Several nodes may share a folder, and a node's name or port may have changed. So the node takes
// the file that no running process uses and whose name matches best, and renames it.
func Open(o Options) (*Store, error) {
	folder := filepath.Join(o.Base, Folder)
	db, path, err := openIn(folder, o)
	if errors.Is(err, ErrUnreadable) || errors.Is(err, errNotConverted) {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w in %s: %w", ErrUnavailable, folder, err)
	}
	return newStore(db, path, o.Logger, o.BeforeCommit), nil
}

func openIn(folder string, o Options) (*bolt.DB, string, error) {
	err := os.MkdirAll(o.Base, 0o755) // web servers read recordings from it
	if err == nil {
		err = os.MkdirAll(folder, folderMode)
	}
	if err != nil {
		return nil, "", err
	}
	directory, err := lockFolder(folder)
	if err != nil {
		return nil, "", err
	}
	defer directory.Close()
	db, path, err := adopt(folder, o)
	if db == nil && err == nil {
		path = freePath(folder, o)
		err = create(path)
	}
	if db == nil && err == nil {
		db, err = openFile(path, 0)
	}
	if err != nil {
		return nil, "", err
	}
	removeOldCopies(folder, o.Logger)
	if err := upgrade(db, path, o.Logger); err != nil {
		return nil, "", errors.Join(err, db.Close())
	}
	if db, err = compact(db, path, o.Logger); err != nil {
		return nil, "", err
	}
	_ = os.Chmod(path, fileMode) // of a restored copy; some file systems have no modes
	_ = directory.Sync()         // makes the name durable; some file systems cannot
	return db, path, nil
}

// lockFolder lets one starting node at a time choose its file. Closing the result unlocks it.
func lockFolder(folder string) (*os.File, error) {
	directory, err := os.Open(folder)
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(folderWait); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		err = syscall.Flock(int(directory.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, syscall.EWOULDBLOCK) { // some file systems cannot lock a folder
			return directory, nil
		}
	}
	return nil, errors.Join(errors.New("another process keeps the folder locked"), directory.Close())
}

// adopt opens the best unused file. It returns nil if there is none.
func adopt(folder string, o Options) (*bolt.DB, string, error) {
	names, err := candidates(folder, o)
	if err != nil {
		return nil, "", err
	}
	for _, name := range names {
		path := filepath.Join(folder, name)
		var wait time.Duration
		if name == o.fileName() {
			wait = predecessorWait
		}
		db, err := openFile(path, wait)
		if errors.Is(err, errInUse) {
			continue
		}
		if err != nil || name == o.fileName() {
			return db, path, err
		}
		own := freePath(folder, o)
		o.Logger.Info("Using the state file that had another node name or port", "was", path, "file", own)
		if os.Rename(path, own) != nil { // it is found again under its old name
			own = path
		}
		return db, own, nil
	}
	return nil, "", nil
}

// candidates lists the state files: those with this node's name, then with its port, then the others.
// Among equals the most recently written comes first.
func candidates(folder string, o Options) ([]string, error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	var names []string
	scores := map[string]int{}
	written := map[string]time.Time{}
	for _, entry := range entries {
		name := entry.Name()
		info, err := entry.Info()
		if err != nil || info.IsDir() || strings.HasPrefix(name, ".") || !strings.HasSuffix(name, extension) {
			continue
		}
		names = append(names, name)
		written[name] = info.ModTime()
		for _, match := range []bool{name == o.fileName(), strings.HasPrefix(name, o.namePart()), strings.HasSuffix(name, o.portPart())} {
			scores[name] *= 2
			if match {
				scores[name]++
			}
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Or(scores[b]-scores[a], written[b].Compare(written[a])) })
	return names, nil
}

// freePath is the path of this node's file. It has a number if a running process has the same name
// and port, as containers without distribution do.
func freePath(folder string, o Options) string {
	path := filepath.Join(folder, o.fileName())
	for n := 2; ; n++ {
		_, err := os.Lstat(path)
		if err != nil {
			return path
		}
		path = filepath.Join(folder, o.namePart()+strconv.Itoa(n)+o.portPart())
	}
}
