package hls

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// KeepFor is how long segments may be kept by whoever passes them on.
const KeepFor = time.Minute

// spaceCheck is how often a stream that has ended looks whether its disk space is needed.
const spaceCheck = minWindow * time.Second

// Streams are the streams of this node's rooms, including those that have ended and are still
// served. The zero value is ready.
type Streams struct {
	Nodes     nodes.Cluster // must be set before a component continues
	Resources string        // see Kind; "": other nodes get no stored streams
	Leftovers spool.Leftovers

	onDisk  storedCache
	catalog catalog
	folders folderLocks

	mu      sync.Mutex
	rooms   map[string][]*served // the newest last
	numbers map[string]numbers   // of the last stream of a room that is no longer served
	closed  bool
}

// served is a stream that is live, or in its afterlife.
type served struct {
	*stream
	ending *ending // nil while it is live
}

// ending describes a stream whose component has ended.
type ending struct {
	release func()      // frees its files
	needed  func() bool // reports whether their space is needed; may be nil
	stored  string      // its directory if it is persistent, which may be deleted at any time
	timer   *time.Timer
}

// numbers are where a stream ended. The room's next one continues with them, because caches may
// still have files of the first.
type numbers struct {
	next, init int
	at         time.Time
}

func (s *stream) numbers() numbers {
	s.mu.Lock()
	defer s.mu.Unlock()
	return numbers{s.next, s.init, time.Now()}
}

// begin makes a stream the one of a room.
func (l *Streams) begin(room string, s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms == nil {
		l.rooms, l.numbers = map[string][]*served{}, map[string]numbers{}
	}
	maps.DeleteFunc(l.numbers, func(_ string, n numbers) bool { return time.Since(n.at) > 2*KeepFor })
	used := []numbers{l.numbers[room]}
	for _, other := range l.rooms[room] {
		used = append(used, other.numbers())
	}
	if !s.restored {
		for _, n := range used {
			s.next, s.init = max(s.next, n.next), max(s.init, n.init)
		}
		s.first = s.next
	}
	l.rooms[room] = append(l.rooms[room], &served{stream: s})
}

// end begins the afterlife of a stream whose files are complete.
func (l *Streams) end(room string, s *stream, e ending) {
	left := s.afterlife()
	entry, closed := l.setEnding(room, s, &e)
	if left == 0 || closed {
		l.remove(room, entry)
	} else {
		l.keep(room, entry, left)
	}
}

func (l *Streams) setEnding(room string, s *stream, e *ending) (entry *served, closed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry = l.rooms[room][slices.IndexFunc(l.rooms[room], func(o *served) bool { return o.stream == s })]
	entry.ending = e
	return entry, l.closed
}

// suspend stops serving a stream that another run continues.
func (l *Streams) suspend(room string, s *stream) {
	l.unlistSuspended(room, s)
	s.suspend()
}

func (l *Streams) unlistSuspended(room string, s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rooms[room] = slices.DeleteFunc(l.rooms[room], func(o *served) bool { return o.stream == s }); len(l.rooms[room]) == 0 {
		delete(l.rooms, room)
	}
	l.numbers[room] = s.numbers()
}

// keep serves a stream that has ended for some more time.
func (l *Streams) keep(room string, entry *served, left time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := entry.ending
	e.timer = run.Timer(min(left, spaceCheck), run.EndNode, func() {
		if left <= spaceCheck || e.needed != nil && e.needed() {
			l.remove(room, entry)
		} else {
			l.keep(room, entry, left-spaceCheck)
		}
	})
}

// remove stops serving a stream that has ended.
func (l *Streams) remove(room string, entry *served) {
	if l.unlistEnded(room, entry) {
		entry.ending.release()
	}
}

// unlistEnded reports whether the stream was still listed.
func (l *Streams) unlistEnded(room string, entry *served) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if entry.ending.timer != nil {
		entry.ending.timer.Stop()
	}
	i := slices.Index(l.rooms[room], entry)
	if i >= 0 {
		if l.rooms[room] = slices.Delete(l.rooms[room], i, i+1); len(l.rooms[room]) == 0 {
			delete(l.rooms, room)
		}
		last, own := l.numbers[room], entry.numbers()
		l.numbers[room] = numbers{max(last.next, own.next), max(last.init, own.init), own.at}
	}
	return i >= 0
}

// Close deletes the temporary streams that have ended.
func (l *Streams) Close() {
	l.mu.Lock()
	l.closed = true
	ended := map[*served]string{}
	for room, list := range l.rooms {
		for _, entry := range list {
			if entry.ending != nil {
				ended[entry] = room
			}
		}
	}
	l.mu.Unlock()
	for entry, room := range ended {
		l.remove(room, entry)
	}
}

// of returns the streams of a room's life, the newest first.
func (l *Streams) of(room string, life int64) (list []served) {
	l.mu.Lock()
	for _, entry := range slices.Backward(l.rooms[room]) {
		list = append(list, *entry)
	}
	l.mu.Unlock()

	return slices.DeleteFunc(list, func(s served) bool {
		wasStored := s.ending != nil && s.ending.stored != ""
		return !s.isOf(life) || (wasStored && !s.isStored())
	})
}

// isStored reports whether the recording of a persistent stream has not been deleted.
func (s served) isStored() bool {
	_, err := os.Lstat(filepath.Join(s.ending.stored, spool.InitName(s.numbers().init-1)))
	return err == nil
}

// live returns the stream that a room has now, or nil.
func (l *Streams) live(room string) *stream {
	l.mu.Lock()
	defer l.mu.Unlock()
	if list := l.rooms[room]; len(list) > 0 && list[len(list)-1].ending == nil {
		return list[len(list)-1].stream
	}
	return nil
}

// Live reports whether a room is streamed now, in a life.
func (l *Streams) Live(room string, life int64) bool {
	s := l.live(room)
	return s != nil && s.isOf(life)
}

// Serves reports whether a room's life has a stream here, live or ended.
func (l *Streams) Serves(room string, life int64) bool { return len(l.of(room, life)) > 0 }

// Rooms lists the rooms that have a stream here, and whether it is live.
func (l *Streams) Rooms() map[string]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	rooms := make(map[string]bool, len(l.rooms))
	for room, list := range l.rooms {
		rooms[room] = list[len(list)-1].ending == nil
	}
	return rooms
}

// Lives is Rooms for each life of a room.
func (l *Streams) Lives() map[string]map[int64]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	rooms := make(map[string]map[int64]bool, len(l.rooms))
	for room, list := range l.rooms {
		rooms[room] = map[int64]bool{}
		for i, entry := range list {
			for _, life := range entry.lives() {
				rooms[room][life] = i == len(list)-1 && entry.ending == nil
			}
		}
	}
	return rooms
}

// Open finds a file of the stream of a room's life; status is that of HTTP: 400, 404 or 503 without
// one. It may wait for what is about to come.
//
// Viewers of a stream that has ended get its segments although the room has a new stream, and its
// media playlist until the new one is playable.
func (l *Streams) Open(ctx context.Context, room string, life int64, name string, query url.Values) (f *File, status int) {
	for _, s := range l.of(room, life) {
		if f, status = s.open(ctx, name, query); status != http.StatusNotFound || name == spool.IndexName {
			return f, status
		}
	}
	return nil, http.StatusNotFound
}

// Appends reports whether a stream is being added to the recording of a room.
func (l *Streams) Appends(room string) bool {
	s := l.live(room)
	return s != nil && s.persistent
}

// HasEarlier reports whether a room has a recording from before the stream that is being added to it.
func (l *Streams) HasEarlier(room string) bool { return l.live(room).earlierRecording() != nil }

// OpenEarlier returns a file of that recording, or nil.
func (l *Streams) OpenEarlier(room, name string) *File {
	if e := l.live(room).earlierRecording(); e != nil {
		return e.open(name)
	}
	return nil
}
