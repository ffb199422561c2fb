package hls

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// ErrInUse refuses a deletion for a moment, because a stream that is not live here may write or read the playlist.
var ErrInUse = errors.New("another stream of the room is moving or ending")

var errInterrupted = errors.New("the deletion was interrupted")

// DeleteStored deletes one stream of a room id from this node, and cancels its upload. fs.ErrNotExist, ErrInUse.
//
// The media go first. After a crash the stream is still listed, so a repeated request deletes the rest.
func (l *Streams) DeleteStored(room, id string) error {
	unlisted, err := l.beginDeletion(room, id)
	if err != nil {
		return err
	}
	return <-unlisted
}

// beginDeletion does not wait for the disk of a live stream, because that stream needs the lock to end.
func (l *Streams) beginDeletion(room, id string) (unlisted <-chan error, _ error) {
	defer l.folders.lock(room)()
	s, e := l.find(room, id)
	if e == nil {
		return nil, fs.ErrNotExist
	}

	folder, live := l.storedFolder(room), l.live(room)
	appends := live != nil && live.persistent
	isLive := appends && live.component == e.component
	if isLive || (!appends && hasOpenJournal(folder)) {
		return nil, ErrInUse
	}
	if err := s.removeMedia(folder, e); err != nil {
		return nil, err
	}

	result := make(chan error, 1)
	if appends {
		live.unlistEarlier(e.segments, result)
	} else {
		result <- s.unlist(folder, e)
	}
	return result, nil
}

func hasOpenJournal(folder string) bool {
	return slices.ContainsFunc(store.Journals(folder), store.Journal.IsOpen)
}

// removeMedia leaves an init segment that another stream shares, which a merge that was taken back can cause.
func (s *storedStream) removeMedia(folder string, e *storedEntry) (err error) {
	for _, j := range store.Journals(folder) {
		if s.hasJournal(e, j) && !j.IsOpen() {
			err = cmp.Or(err, j.Cancel())
		}
	}
	if err != nil {
		return err
	}

	needed := mediaOf(without(s.segments, e.segments))
	for name := range mediaOf(e.segments) {
		if !needed[name] {
			err = cmp.Or(err, store.RemoveIfPresent(filepath.Join(folder, name)))
		}
	}
	return cmp.Or(err, durable.SyncFolder(folder))
}

// unlist takes a stream out of a directory that no stream is added to.
func (s *storedStream) unlist(folder string, e *storedEntry) error {
	if hasOpenJournal(folder) { // a node that shares the disk has begun one meanwhile
		return ErrInUse
	}
	if len(e.segments) == len(s.segments) {
		return durable.RemoveAll(folder)
	}

	a := archive{folder: folder}
	if err := a.resume(); err != nil {
		return err
	}
	return a.playlists[0].remove(e.segments)
}

// unlistEarlier takes an earlier stream out of the recording that s is added to. A failure does not end s.
func (s *stream) unlistEarlier(gone []*segment, result chan<- error) {
	s.disk.Add(0, func() error {
		err := errInterrupted
		defer func() { result <- err }()

		err = s.disk.playlists[0].remove(gone)
		if err == nil {
			s.extendEarlier(&s.disk.archive)
		}
		return nil
	})
}

// remove deletes the playlists with their last segment. The next part lists a growing segment again.
func (p *storedPlaylist) remove(gone []*segment) error {
	p.segments = without(p.segments, gone)
	if len(p.segments) > 0 {
		return p.rewrite(nil)
	}

	p.offset, p.indexed = 0, false
	return cmp.Or(store.RemoveIfPresent(p.path), store.RemoveIfPresent(p.indexPath), durable.SyncFolder(filepath.Dir(p.path)))
}

// without returns the segments that remain, with a discontinuity after each gap. It changes none of its arguments.
func without(all, gone []*segment) (rest []*segment) {
	isGone := map[int]bool{}
	for _, o := range gone {
		isGone[o.number] = true
	}

	for i, o := range all {
		if isGone[o.number] {
			continue
		}
		if i > 0 && isGone[all[i-1].number] {
			o = new(*o)
			o.discontinuity = true
		}
		rest = append(rest, o)
	}
	return rest
}

// folderLocks keep a deletion apart from the beginning and the end of a stream in its directory. The zero value is ready.
type folderLocks struct {
	mu   sync.Mutex
	held map[string]chan struct{} // by room; closed at the unlock
}

// lock returns a function that may be called more than once.
func (f *folderLocks) lock(room string) (unlock func()) {
	own := make(chan struct{})
	for holder := f.take(room, own); holder != own; holder = f.take(room, own) {
		<-holder
	}

	return sync.OnceFunc(func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.held, room)
		close(own)
	})
}

// take returns the holder, which is own if there was none.
func (f *folderLocks) take(room string, own chan struct{}) chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.held == nil {
		f.held = map[string]chan struct{}{}
	}
	if f.held[room] == nil {
		f.held[room] = own
	}
	return f.held[room]
}
