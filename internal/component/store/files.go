package store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	kindHLS   = "hls"
	indexName = "index.m3u8"
	// newSuffix marks a file that WriteFile has not finished.
	newSuffix = ".new"
	// ownSuffix marks a playlist that lists only the segments of one upload, see Upload.Playlist.
	ownSuffix = ".own"
)

// file is a local file and its name in the bucket.
type file struct{ name, path string }

// Playlist is the name under which a stream writes a playlist for this upload. All persistent
// streams of a room ID share a directory and its playlists, but each is uploaded by itself.
func (up *Upload) Playlist(name string) string {
	if !up.entry.Keep {
		return name
	}
	return filepath.Base(up.journal) + "." + name + ownSuffix
}

// files lists what is uploaded, in an order that is the same after a restart. The media playlist
// is first because it claims the prefix. The file that readers start from is last.
func (up *Upload) files() ([]file, error) {
	dir := up.Folder()
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("files to upload: %w", err)
	}
	var list []file
	present := map[string]bool{}
	for _, e := range entries {
		name := e.Name()
		if !e.Type().IsRegular() || strings.HasSuffix(name, newSuffix) {
			continue
		}
		present[name] = true
		if own, ok := strings.CutPrefix(name, filepath.Base(up.journal)+"."); ok && strings.HasSuffix(own, ownSuffix) {
			list = append(list, file{strings.TrimSuffix(own, ownSuffix), filepath.Join(dir, name)})
		} else if !up.entry.Keep && !strings.HasPrefix(name, journalStem) {
			list = append(list, file{name, filepath.Join(dir, name)})
		}
	}
	if up.entry.Keep {
		for _, playlist := range slices.Clone(list) {
			text, err := os.ReadFile(playlist.path)
			if err != nil {
				return nil, fmt.Errorf("files to upload: %w", err)
			}
			for _, name := range mediaOf(string(text)) {
				if present[name] { // a segment that could not be written is listed as a gap
					list = append(list, file{name, filepath.Join(dir, name)})
					delete(present, name)
				}
			}
		}
	}
	slices.SortFunc(list, func(a, b file) int { return cmp.Or(rank(a.name)-rank(b.name), strings.Compare(a.name, b.name)) })
	return list, nil
}

func rank(name string) int {
	switch {
	case name == indexName, name == "report.json":
		return 2
	case strings.HasSuffix(name, ".m3u8"):
		return 0
	}
	return 1
}

// mediaOf lists the segments and init segments that a playlist refers to.
func mediaOf(playlist string) (names []string) {
	for line := range strings.Lines(playlist) {
		line = strings.TrimSpace(line)
		if uri, ok := strings.CutPrefix(line, `#EXT-X-MAP:URI="`); ok {
			line, _, _ = strings.Cut(uri, `"`)
		}
		if line != "" && line[0] != '#' && !strings.HasSuffix(line, ".m3u8") {
			names = append(names, line)
		}
	}
	return names
}

// empty reports whether the recording has no media.
func (up *Upload) empty() bool {
	e := up.entry
	if e.Local && e.Keep { // it has no playlist of its own
		_, err := os.Lstat(filepath.Join(up.Folder(), indexName))
		return errors.Is(err, fs.ErrNotExist) || e.Failure == ErrNoMedia.Error()
	}
	files, err := up.files()
	return err == nil && !slices.ContainsFunc(files, func(f file) bool { return e.Kind != kindHLS || strings.HasSuffix(f.name, ".m4s") })
}

// size is the number of bytes that an upload would send now.
func (up *Upload) size() (bytes int64) {
	files, _ := up.files()
	for _, f := range files {
		if info, err := os.Stat(f.path); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

// forget deletes the journal with its progress and playlists, and with media set all the rest.
func (up *Upload) forget(media bool) error {
	dir := up.Folder()
	if media && up.entry.Mirror != "" {
		if err := RemoveFolder(filepath.Join(up.uploads.options.Root, up.entry.Mirror)); err != nil {
			return err
		}
	}
	// The journal goes first. With some of its files missing, it would describe another recording.
	if err := os.Remove(up.journal); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if media {
		return RemoveFolder(dir)
	}
	up.removeCompanions()
	_ = os.Remove(dir) // if it is empty
	return nil
}

// removeCompanions deletes the progress and the playlists that belong to the journal's name.
func (up *Upload) removeCompanions() {
	entries, _ := os.ReadDir(up.Folder())
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), filepath.Base(up.journal)+".") {
			_ = os.Remove(filepath.Join(up.Folder(), e.Name()))
		}
	}
}

// RemoveFolder deletes the directory of a recording, and its room's if that is empty then.
func RemoveFolder(dir string) error {
	err := os.RemoveAll(dir)
	_ = os.Remove(filepath.Dir(dir))
	return err
}

// MakeFolder creates the directory of a recording. It retries if RemoveFolder deletes the
// room's directory in between.
func MakeFolder(dir string) (err error) {
	for range 3 {
		if err = os.MkdirAll(dir, 0o755); !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	return err
}

// WriteFile replaces a file atomically. With durable set, it survives a power failure.
func WriteFile(name string, data []byte, mode fs.FileMode, durable bool) error {
	f, err := os.OpenFile(name+newSuffix, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil && durable {
		err = f.Sync()
	}
	if err = cmp.Or(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	} else if durable {
		syncFolder(filepath.Dir(name))
	}
	return err
}

// syncFolder makes the names in a directory durable, on file systems that support it.
func syncFolder(dir string) {
	if f, err := os.Open(dir); err == nil {
		_ = f.Sync()
		_ = f.Close()
	}
}

// Appender writes a file in whole units: after a failed write it ends with the last whole one.
type Appender struct {
	file *os.File
	size int64
}

// NewAppender creates a file, or empties it.
func NewAppender(name string) (*Appender, error) {
	f, err := os.Create(name)
	if err != nil {
		return nil, err
	}
	return &Appender{file: f}, nil
}

// Append writes a unit. When it returns, the unit survives the death of the process.
func (a *Appender) Append(unit []byte) error {
	if _, err := a.file.WriteAt(unit, a.size); err != nil {
		_ = a.file.Truncate(a.size)
		return err
	}
	a.size += int64(len(unit))
	return nil
}

// Sync makes what was appended survive a power failure. It may run beside the other methods.
func (a *Appender) Sync() error {
	if err := a.file.Sync(); !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}

// Close closes the file without syncing it.
func (a *Appender) Close() error { return a.file.Close() }
