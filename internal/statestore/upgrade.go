package statestore

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"

	bolt "go.etcd.io/bbolt"
)

// upgrade gives a file the present Version before anything is written to it, so that an earlier release
// refuses the file instead of misreading it. It first copies the file, which is the way back to that release.
func upgrade(db *bolt.DB, path string, log *slog.Logger) error {
	var version, backup string
	err := db.View(func(tx *bolt.Tx) error {
		if version = string(tx.Bucket(metaBucket()).Get([]byte(versionKey))); version == strconv.Itoa(Version) {
			return nil
		}
		backup = path + ".version-" + version
		return errors.Join(tx.CopyFile(backup+".new", fileMode), os.Rename(backup+".new", backup))
	})
	if err == nil && backup != "" {
		err = db.Update(func(tx *bolt.Tx) error {
			return tx.Bucket(metaBucket()).Put([]byte(versionKey), []byte(strconv.Itoa(Version)))
		})
		log.Info("Converting the state file; earlier releases can read only the copy", "file", path, "copy", backup)
	}
	if err != nil {
		return fmt.Errorf("%w %s: it cannot be converted from version %s: %w", ErrUnreadable, path, version, err)
	}
	return nil
}
