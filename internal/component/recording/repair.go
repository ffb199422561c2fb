package recording

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// Repair cuts each file of an interrupted recording back to its last whole fragment or term,
// and removes the files that a power loss has emptied.
func Repair(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		info, unknown := e.Info()
		switch {
		case unknown == nil && info.Size() == 0 && listed(e.Name()), strings.HasSuffix(name, unfinishedSuffix) && listed(strings.TrimSuffix(e.Name(), unfinishedSuffix)):
			err = errors.Join(err, os.Remove(name))
		case filepath.Ext(name) == ".mp4":
			err = errors.Join(err, mp4.Repair(name))
		case filepath.Ext(name) == ".webm":
			err = errors.Join(err, mp4.Truncate(name, mediafile.WholeWebMLength))
		case filepath.Ext(name) == ".msr":
			err = errors.Join(err, mp4.Truncate(name, wholeRawLength))
		}
	}
	return errors.Join(err, pruneReport(dir), durable.SyncFolder(dir))
}

// pruneReport removes the entries of files that do not exist, and a report that has no others.
func pruneReport(dir string) error {
	name := filepath.Join(dir, reportName)
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var stored struct {
		Room   string                     `json:"recording_id"`
		Tracks map[string]json.RawMessage `json:"tracks"`
	}
	err = cmp.Or(err, json.Unmarshal(text, &stored))
	if err != nil {
		return fmt.Errorf("%s: %w", reportName, err)
	}
	before := len(stored.Tracks)
	maps.DeleteFunc(stored.Tracks, func(file string, _ json.RawMessage) bool {
		_, err := os.Lstat(filepath.Join(dir, file))
		return errors.Is(err, fs.ErrNotExist)
	})
	switch len(stored.Tracks) {
	case before:
		return nil
	case 0:
		return os.Remove(name)
	}
	text, _ = json.Marshal(stored) // it has come from JSON
	return durable.WriteFile(name, text, 0o644)
}

// wholeRawLength is the length of an msr file up to the end of its last whole term.
func wholeRawLength(file io.ReaderAt, size int64) (whole int64) {
	var head [8]byte
	for at := int64(len(rawMagic)); ; whole = at {
		if _, err := file.ReadAt(head[:], at); err != nil || !bytes.HasPrefix(head[:], termMagic) {
			return whole
		}
		if at += int64(len(head)) + int64(binary.BigEndian.Uint32(head[4:])); at > size {
			return whole
		}
	}
}
