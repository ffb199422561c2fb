package hls

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// storedStream is what the rooms with one id have stored, at one moment. It serves each life its own part.
// Wherever it takes a life, it also takes the Stored.Scope of one stream.
type storedStream struct {
	segments []*segment
	unnamed  bool // no segment has a life or a mark
	changed  time.Time
	openAny  func(name string) *File
	entries  func() []*storedEntry

	mu    sync.Mutex
	views map[int64]*lifeView // only signatures and other nodes name lives, so viewers cannot add to it
}

// lifeView is the part of a storedStream that belongs to one life, or to one stream.
type lifeView struct {
	playlist *text           // nil: the life has no segments
	files    map[string]bool // the others that it opens
}

// newStoredStream reads a media playlist. One of a newer format has no segments for any life.
func newStoredStream(playlist []byte, changed time.Time, openAny func(name string) *File) *storedStream {
	segments, err := readPlaylist(string(playlist))
	named := slices.ContainsFunc(segments, func(o *segment) bool { return len(o.lives) > 0 || o.component != 0 })
	s := &storedStream{segments: segments, unnamed: err == nil && !named, changed: changed, openAny: openAny, views: map[int64]*lifeView{}}
	s.entries = sync.OnceValue(s.readEntries)
	return s
}

// isAllOf reports whether a life gets the directory as it is. That may be Fishjam's, with other names and tags.
func (s *storedStream) isAllOf(life int64) bool {
	return s.unnamed && (life == unnamedLife || s.entry(life) != nil)
}

func (s *storedStream) has(life int64) bool { return s.isAllOf(life) || s.view(life).playlist != nil }

// open returns nil for a file that does not belong to a life.
func (s *storedStream) open(life int64, name string) *File {
	if s.isAllOf(life) {
		return s.openAny(name)
	}

	switch v := s.view(life); {
	case v.files[name]:
		return s.openAny(name)
	case name == spool.MediaName && v.playlist != nil:
		return &File{ReadSeeker: v.playlist.plain.reader(), text: v.playlist, changed: s.changed}
	}
	return nil
}

func (s *storedStream) view(life int64) *lifeView {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.views[life]; v != nil {
		return v
	}

	v := &lifeView{}
	if own := s.segmentsIn(life); len(own) > 0 {
		v.playlist, v.files = new(history).followedBy(storedText(own)), mediaOf(own)
		v.files[spool.IndexName] = true
	}
	s.views[life] = v
	return v
}

func (s *storedStream) segmentsIn(scope int64) []*segment {
	if scope > 0 {
		return segmentsOf(s.segments, scope)
	}
	if e := s.entry(scope); e != nil {
		return e.segments
	}
	return nil
}

// mediaOf names the files of some segments.
func mediaOf(segments []*segment) map[string]bool {
	names := map[string]bool{}
	for _, o := range segments {
		names[spool.InitName(o.init)], names[spool.SegmentName(o.number)] = true, true
	}
	return names
}

// storedFolder is the directory of a room's persistent streams, or "" if there can be none.
func (l *Streams) storedFolder(room string) string {
	if l.Resources == "" || !filepath.IsLocal(room) || filepath.Base(room) != room {
		return ""
	}
	return filepath.Join(l.Resources, RecordingsFolder, room)
}

// stored returns the recording of a room without the stream that is being added to it, or nil.
func (l *Streams) stored(room string) *storedStream {
	if s := l.live(room); s != nil && s.persistent {
		if e := s.earlierRecording(); e != nil {
			return e.byLife()
		}
		return nil
	}

	if folder := l.storedFolder(room); folder != "" {
		return l.onDisk.get(folder)
	}
	return nil
}

// OpenStored returns a file of what this node has stored of a room's life or of a Stored.Scope, or nil.
func (l *Streams) OpenStored(room string, life int64, name string) *File {
	if life != AnyLife {
		if s := l.stored(room); s != nil {
			return s.open(life, name)
		}
		return nil
	}

	if l.Appends(room) {
		return l.OpenEarlier(room, name)
	}
	if folder := l.storedFolder(room); folder != "" {
		return diskFile(folder, name)
	}
	return nil
}

// Stores reports whether this node has a recording of a room's life.
func (l *Streams) Stores(room string, life int64) bool {
	if life == AnyLife {
		_, err := os.Lstat(l.storedFolder(room))
		return err == nil
	}

	s := l.stored(room)
	return s != nil && s.has(life)
}

// LatestLife is that of the room which has last added to the recording of an id. unfinished says that the
// recording has only the live stream of that life, which it does not serve yet.
func (l *Streams) LatestLife(room string) (life int64, unfinished bool) {
	if s := l.live(room); s != nil && s.persistent {
		life = presentLife(s.lives())
		return life, !l.Stores(room, life)
	}

	if s := l.stored(room); s != nil && len(s.segments) > 0 {
		return presentLife(s.segments[len(s.segments)-1].lives), false
	}
	return unnamedLife, false
}
