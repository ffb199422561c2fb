package statestore

import (
	"errors"
	"log/slog"
	"os"

	bolt "go.etcd.io/bbolt"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// minReclaimed is the least free space for which a start rewrites the file.
const minReclaimed = 8 << 20

// compact rewrites a file that consists mostly of free pages, because bbolt never shrinks one. It returns
// the database to use, and has closed db if that is another one. The caller has locked the folder.
func compact(db *bolt.DB, path string, log *slog.Logger) (*bolt.DB, error) {
	var size int64
	err := db.View(func(tx *bolt.Tx) error { size = tx.Size(); return nil })
	free := int64(db.Stats().FreePageN) * int64(db.Info().PageSize)
	if err != nil || free < max(minReclaimed, size/2) {
		_ = os.Remove(path + durable.DraftSuffix) // of a crash
		return db, err
	}
	err = durable.Replace(path, path+durable.DraftSuffix, func(draft string) error {
		return db.View(func(tx *bolt.Tx) error { return copyRecords(tx, draft, flaw{}, false) })
	})
	if errors.Is(err, durable.ErrFolder) { // later changes would go to a file that has no name, or may lose it
		return nil, errors.Join(err, db.Close())
	}
	if err != nil {
		log.Warn("cannot shrink the state file", "file", path, "error", err)
		return db, nil
	}
	_ = db.Close() // its file has no name any more
	return openFile(path, log)
}
