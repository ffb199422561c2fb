package hls

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// Limits of a storedCache, in bytes of playlists. They list about 160 hours, and take four times as much memory.
const (
	maxStoredText = 16 << 20
	minStoredText = 4 << 10 // what an entry counts at least
)

// storedCache has the stored streams that viewers have requested, so that a request costs one stat call
// however long the playlist is. The zero value is ready.
type storedCache struct {
	mu       sync.Mutex
	byFolder map[string]*cachedStream
	size     int64
}

// cachedStream is one version of a media playlist. Its viewers share one reading.
type cachedStream struct {
	info fs.FileInfo
	read func() (*storedStream, error)
}

func (c *cachedStream) size() int64 { return max(c.info.Size(), minStoredText) }

func isSameVersion(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// readFolder takes the description of the media playlist.
func readFolder(folder string, info fs.FileInfo) (*storedStream, error) {
	playlist, err := os.ReadFile(filepath.Join(folder, spool.MediaName))
	if err != nil {
		return nil, err
	}
	return newStoredStream(playlist, info.ModTime(), opener(folder)), nil
}

// get returns the stream in a directory, or nil if there is none or it cannot be read.
func (c *storedCache) get(folder string) *storedStream {
	info, err := os.Stat(filepath.Join(folder, spool.MediaName))
	if errors.Is(err, fs.ErrNotExist) {
		return foreignStream(folder)
	}
	if err != nil {
		return nil
	}

	s, err := c.entry(folder, info).read()
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.remove(folder) // the next request retries
	}
	return s
}

func (c *storedCache) entry(folder string, info fs.FileInfo) *cachedStream {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.byFolder[folder]; known != nil && isSameVersion(known.info, info) {
		return known
	}

	fresh := &cachedStream{info: info, read: sync.OnceValues(func() (*storedStream, error) { return readFolder(folder, info) })}

	c.remove(folder)
	for other := range c.byFolder { // in random order
		if c.size+fresh.size() <= maxStoredText {
			break
		}
		c.remove(other)
	}

	if c.byFolder == nil {
		c.byFolder = map[string]*cachedStream{}
	}
	c.byFolder[folder], c.size = fresh, c.size+fresh.size()
	return fresh
}

// remove is called with c.mu held.
func (c *storedCache) remove(folder string) {
	if known := c.byFolder[folder]; known != nil {
		c.size -= known.size()
		delete(c.byFolder, folder)
	}
}

func opener(folder string) func(name string) *File {
	return func(name string) *File { return diskFile(folder, name) }
}

// foreignStream is for a directory without a media playlist, which other servers name differently. It is nil for anything else.
func foreignStream(folder string) *storedStream {
	info, err := os.Stat(folder)
	if err != nil || !info.IsDir() {
		return nil
	}
	return newStoredStream(nil, info.ModTime(), opener(folder))
}
