package hls

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/storage/spool"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// catalog has the streams of each directory without their segments, so that a list costs one stat call for each
// room id. The zero value is ready.
type catalog struct {
	mu       sync.Mutex
	byFolder map[string]catalogPage
}

// catalogPage is true of one version of a media playlist.
type catalogPage struct {
	playlist fs.FileInfo
	streams  []Stored
}

func (c *catalog) get(folder string) catalogPage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byFolder[folder]
}

func (c *catalog) put(folder string, page catalogPage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byFolder == nil {
		c.byFolder = map[string]catalogPage{}
	}
	c.byFolder[folder] = page
}

func (c *catalog) keepOnly(folders map[string]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byFolder, func(folder string, _ catalogPage) bool { return !folders[folder] })
}

// ListStored returns the stored streams of a room id on this node, the oldest first. The caller must not change them.
func (l *Streams) ListStored(room string) []Stored {
	if live := l.live(room); live != nil && live.persistent {
		return slices.DeleteFunc(l.stored(room).describe(), func(s Stored) bool { return s.component == live.component })
	}

	folder := l.storedFolder(room)
	if folder == "" {
		return nil
	}
	info, err := os.Stat(filepath.Join(folder, spool.MediaName))
	if err != nil {
		return l.onDisk.get(folder).describe()
	}
	if known := l.catalog.get(folder); known.playlist != nil && isSameVersion(known.playlist, info) {
		return known.streams
	}

	s, err := readFolder(folder, info) // not through onDisk, where it would evict what viewers watch
	if err != nil {
		return nil
	}
	streams := s.describe()
	l.catalog.put(folder, catalogPage{info, streams})
	return streams
}

// describe also works on nil.
func (s *storedStream) describe() (list []Stored) {
	if s == nil {
		return nil
	}
	for _, e := range s.entries() {
		list = append(list, e.Stored)
	}
	return list
}

// Survey reads the playlists of all stored rooms before a list needs them, and forgets those of any other.
func (l *Streams) Survey(ctx context.Context, rooms []string) {
	folders := map[string]bool{}
	for _, room := range rooms {
		if ctx.Err() != nil {
			return
		}
		folders[l.storedFolder(room)] = true
		_ = run.Item("stored streams of room", room, func() { l.ListStored(room) })
	}
	l.catalog.keepOnly(folders)
}

// find returns a nil entry if this node has no stream with an id.
func (l *Streams) find(room, id string) (*storedStream, *storedEntry) {
	s := l.stored(room)
	if s == nil {
		return nil, nil
	}
	return s, s.entry(scopeOf(id))
}

// Found is a stored stream with its present state.
type Found struct {
	Stored
	Open      bool      // its component may add to it
	Uploading bool      // it has not reached its bucket yet
	Written   time.Time // when its last file was; zero: unknown
}

// FindStored reports false if this node has no stream with an id.
func (l *Streams) FindStored(room, id string) (Found, bool) {
	s, e := l.find(room, id)
	if e == nil {
		return Found{}, false
	}

	folder, found := l.storedFolder(room), Found{Stored: e.Stored, Written: e.Ended}
	for _, j := range store.Journals(folder) {
		isOwn := s.hasJournal(e, j)
		found.Open = found.Open || (isOwn && j.IsOpen())
		found.Uploading = found.Uploading || (!j.Local && (isOwn || j.Component == "")) // the latter may be any stream's
	}

	if len(e.segments) == 0 {
		found.Written = store.LastWrite(folder)
	} else if info, err := os.Lstat(filepath.Join(folder, spool.SegmentName(e.segments[len(e.segments)-1].number))); err == nil {
		found.Written = info.ModTime()
	}
	return found, true
}

func (s *storedStream) hasJournal(e *storedEntry, j store.Journal) bool {
	return j.Component != "" && s.writtenBy(j.Component, j.Began) == e
}

// StoredSize is the number of bytes of a stream's media. It reads the entry of each file.
func (l *Streams) StoredSize(room, id string) int64 {
	_, e := l.find(room, id)
	if e == nil {
		return 0
	}
	return e.size(l.storedFolder(room))
}

func (e *storedEntry) size(folder string) (bytes int64) {
	for name := range e.files(folder) {
		if info, err := os.Lstat(filepath.Join(folder, name)); err == nil && info.Mode().IsRegular() {
			bytes += info.Size()
		}
	}
	return bytes
}

// files names the media of a stream. If its playlist is unknown, those are all files but the playlists.
func (e *storedEntry) files(folder string) map[string]bool {
	if len(e.segments) > 0 {
		return mediaOf(e.segments)
	}

	names := map[string]bool{}
	entries, _ := os.ReadDir(folder) // it may just have been deleted
	for _, file := range entries {
		if filepath.Ext(file.Name()) != ".m3u8" {
			names[file.Name()] = true
		}
	}
	return names
}

// Measure implements store.Options.Stream.
func Measure(folder string, of store.Entry) (id string, x store.Extent) {
	text, _ := os.ReadFile(filepath.Join(folder, spool.MediaName)) // a stream without media may have none
	e := newStoredStream(text, time.Time{}, opener(folder)).writtenBy(of.Component, of.Began)
	if e == nil {
		return "", x
	}
	return e.ID, store.Extent{Duration: e.Duration, Size: e.size(folder)}
}
