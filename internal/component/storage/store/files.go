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

	"github.com/fjord-media/fjord/internal/base/durable"
)

const (
	kindHLS   = "hls"
	indexName = "index.m3u8"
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
		if !e.Type().IsRegular() || strings.HasSuffix(name, durable.DraftSuffix) || !up.entry.Selection.has(name) {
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
	return err == nil && !up.hasExcepted() && !slices.ContainsFunc(files, func(f file) bool { return e.Kind != kindHLS || strings.HasSuffix(f.name, ".m4s") })
}

// measure returns the paths of the files that an upload would send now, by their names, and their size. It
// has none if the directory is unreadable.
func (up *Upload) measure() (paths map[string]string, bytes int64) {
	if up.entry.Kind == KindSegments { // they are stored as they are written
		return nil, 0
	}

	files, _ := up.files()
	paths = map[string]string{}
	for _, f := range files {
		if info, err := os.Stat(f.path); err == nil {
			paths[f.name], bytes = f.path, bytes+info.Size()
		}
	}
	return paths, bytes
}

// forget deletes the journal with its progress and playlists, and with media set all the rest.
func (up *Upload) forget(media bool) error {
	if media && up.entry.Selection != (Selection{}) {
		return up.forgetSelection()
	}
	dir := up.Folder()
	if media && up.entry.Mirror != "" {
		if err := RemoveFolder(filepath.Join(up.uploads.options.Root, up.entry.Mirror)); err != nil {
			return err
		}
	}
	// The journal goes first. With some of its files missing, it would describe another recording.
	// If a power loss brought it back, the recording would be uploaded and reported again.
	if err := durable.Remove(up.journal); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if media && !up.retained.Load() {
		return RemoveFolder(dir)
	}
	up.removeCompanions()
	_ = os.Remove(dir) // if it is empty
	return nil
}

// Retain keeps the files of a recording that is not kept beyond its upload, until release.
func (up *Upload) Retain() (release func()) {
	up.retained.Store(true)
	unhold := Hold(up.Folder())
	return func() {
		defer unhold()
		// forget deletes the journal before it reads the flag, so one of the two deletes the files.
		up.retained.Store(false)
		if _, err := os.Lstat(up.journal); errors.Is(err, fs.ErrNotExist) {
			_ = RemoveFolder(up.Folder())
		}
	}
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
