package statestore

import (
	"errors"
	"log/slog"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
)

const (
	// minReclaimed is the least free space for which a start rewrites the file.
	minReclaimed = 8 << 20
	// compactionBatch bounds the bytes of one transaction, and so the memory.
	compactionBatch = 1 << 20
)

// compact rewrites a file that consists mostly of free pages, because bbolt never shrinks one. It returns
// the database to use, and has closed db if that is another one. The caller has locked the folder.
func compact(db *bolt.DB, path string, log *slog.Logger) (*bolt.DB, error) {
	var size int64
	err := db.View(func(tx *bolt.Tx) error { size = tx.Size(); return nil })
	free := int64(db.Stats().FreePageN) * int64(db.Info().PageSize)
	if err != nil || free < max(minReclaimed, size/2) {
		_ = os.Remove(path + ".new") // of a crash
		return db, err
	}
	err = replaceFile(path, func(draft string) error {
		smaller, err := bolt.Open(draft, fileMode, &bolt.Options{Timeout: time.Second, NoSync: true})
		if err != nil {
			return err
		}
		smaller.AllocSize = growthStep
		return errors.Join(bolt.Compact(smaller, db, compactionBatch), smaller.Close())
	})
	if err != nil {
		log.Warn("cannot shrink the state file", "file", path, "error", err)
		return db, nil
	}
	_ = db.Close() // its file has no name any more
	return openFile(path)
}
