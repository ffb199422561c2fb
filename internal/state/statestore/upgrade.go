package statestore

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// copyRetention is how long the copy of an earlier version stays. It has personal data that no deletion reaches.
const copyRetention = 30 * 24 * time.Hour

// draftRetention spares the backup that another node of the folder is writing.
const draftRetention = time.Minute

var errNotConverted = errors.New("cannot convert the state file")

// upgrade gives a file the present Version before anything is written to it, so that an earlier release
// refuses the file instead of misreading it. It first copies the file, which is the way back to that release.
// A file with an earlier version is therefore unchanged, and may replace the copy of an earlier attempt.
func upgrade(db *bolt.DB, path string, log *slog.Logger) error {
	var version string
	var size int64
	err := db.View(func(tx *bolt.Tx) error {
		version, size = string(tx.Bucket(metaBucket()).Get([]byte(versionKey))), tx.Size()
		return nil
	})
	if err != nil || version == strconv.Itoa(Version) {
		return err
	}
	backup := path + ".version-" + version
	err = durable.Replace(backup, backup+durable.DraftSuffix, func(draft string) error {
		return db.View(func(tx *bolt.Tx) error { return tx.CopyFile(draft, fileMode) })
	})
	if err == nil {
		err = db.Update(func(tx *bolt.Tx) error {
			s, err := sumTables(tx)
			return errors.Join(err, writeMeta(tx, s))
		})
	}
	if err != nil {
		return fmt.Errorf("%w %s from version %s: %w. It is unchanged, and its folder needs %d MB of free space for a copy",
			errNotConverted, path, version, err, size/1e6+1)
	}
	log.Info("Converting the state file; earlier releases can read only the copy, which a start removes after 30 days", "file", path, "copy", backup)
	return nil
}

var copyName = regexp.MustCompile(`\.db\.version-\d+(\.new)?$`)

// removeOldCopies covers those of all nodes, because a file may have been renamed since its conversion.
func removeOldCopies(folder string, now time.Time, log *slog.Logger) {
	entries, _ := os.ReadDir(folder) // the caller has just read it
	for _, entry := range entries {
		info, err := entry.Info()
		if draft, _ := filepath.Match(backupDraft, entry.Name()); draft && err == nil && time.Since(info.ModTime()) > draftRetention {
			_ = os.Remove(filepath.Join(folder, entry.Name())) // of a crash
		}
		if err != nil || !copyName.MatchString(entry.Name()) || now.Sub(info.ModTime()) < copyRetention {
			continue
		}
		path := filepath.Join(folder, entry.Name())
		if err := os.Remove(path); err != nil {
			log.Warn("cannot remove the copy of the state file for earlier releases; delete it, because it has personal data", "error", err)
		} else {
			log.Info("Removed the copy of the state file for earlier releases, because it is older than 30 days", "copy", path)
		}
	}
}
