package hls

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// earlier is a recording as it was before a stream was added to it.
type earlier struct {
	folder     string
	playlists  map[string][]byte
	next, init int // the first numbers that it does not have
	byLife     func() *storedStream
}

// newEarlier returns nil without segments.
func newEarlier(folder string, segments []*segment) *earlier {
	if len(segments) == 0 {
		return nil
	}

	last := segments[len(segments)-1]
	e := &earlier{folder: folder, playlists: map[string][]byte{spool.MediaName: storedText(segments)}, next: last.number + 1, init: last.init + 1}
	if index, err := os.ReadFile(filepath.Join(folder, spool.IndexName)); err == nil {
		e.playlists[spool.IndexName] = index
	}

	// It reads the text, because the disk's goroutine changes the segments.
	e.byLife = sync.OnceValue(func() *storedStream { return newStoredStream(e.playlists[spool.MediaName], time.Time{}, e.open) })
	return e
}

// open returns nil for a file that the recording did not have.
func (e *earlier) open(name string) *File {
	if text, ok := e.playlists[name]; ok {
		return memoryFile(time.Time{}, text)
	}
	if m, ok := parseMediaName(name); ok && ((m.init && m.number < e.init) || (!m.init && m.number < e.next)) {
		return diskFile(e.folder, name)
	}
	return nil
}

// continueRecording gives a stream the numbers that follow those of the recording in its archive.
func (o *streamOptions) continueRecording(a archive) {
	if o.earlier = newEarlier(a.folder, a.playlists[0].segments); o.earlier != nil {
		o.next, o.init = o.earlier.next, o.earlier.init
	}
}

// extendEarlier serves the earlier streams that have followed this one from another node, which then deletes
// its copy. It runs on the disk's goroutine.
func (s *stream) extendEarlier(a *archive) {
	end := s.first
	if known := s.earlierRecording(); known != nil {
		end = max(end, known.next)
	}
	segments := a.playlists[0].segments
	count, _ := slices.BinarySearchFunc(segments, &segment{number: end}, byNumber)
	extended := newEarlier(a.folder, segments[:count])

	s.mu.Lock()
	defer s.mu.Unlock()
	s.earlier = extended
}

// earlierRecording is nil if the stream is nil, or is not added to one.
func (s *stream) earlierRecording() *earlier {
	if s == nil {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	return s.earlier
}
