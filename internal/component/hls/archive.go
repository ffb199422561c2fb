package hls

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// syncAfter is how many seconds of a stored segment may be unsynced while it grows. A segment can last
// for over 6 s, and a power loss also costs the media that has not been cut into a part yet.
const syncAfter = 2

// archive writes the files of a stream. Only the disk's goroutine uses it.
//
// Each part is appended to its segment at once, and the playlists list the segment with the
// duration that it has so far. So a node that is killed leaves a stream that plays.
type archive struct {
	folder    string
	playlists []*storedPlaylist // none: the files are only for live viewers

	header  *mp4.Header // of the current segment
	unsaved bool        // header is not on disk
	current *segment
	file    *store.Appender
	broken  error   // why the current segment takes no more parts
	synced  float64 // seconds of the current segment
	parts   int     // that were written, in all
}

// begin starts a segment; header is nil unless it has a new init segment.
func (a *archive) begin(s segment, header *mp4.Header) {
	if header != nil {
		a.use(header)
	}
	a.current, a.broken, a.synced = &s, nil, 0
}

// use sets the init segment of the segments that follow.
func (a *archive) use(header *mp4.Header) {
	a.header, a.unsaved = header, true
	for _, list := range a.playlists {
		list.summary = list.summary.showing(header)
	}
}

// part appends to the current segment. After a failure, the segment ends with its last whole part.
func (a *archive) part(p mp4.Chunk) error {
	s := a.current
	if a.broken == nil {
		a.broken = a.append(p.Data)
	}
	if a.broken != nil {
		if s.size == 0 {
			s.missing, s.duration = true, s.duration+p.Duration
		}
		return a.broken
	}
	s.size, s.duration = s.size+len(p.Data), s.duration+p.Duration
	a.parts++
	var err error
	due := s.duration-a.synced >= syncAfter && !p.EndsSegment
	if due {
		err = a.sync()
	}
	for _, list := range a.playlists {
		if !list.indexed { // first, because Repair can remove an index but cannot write one
			err = cmp.Or(err, list.writeIndex(list.summary.with(s)))
		}
		err = cmp.Or(err, list.update(s, false, due))
	}
	return err
}

// sync makes the current segment of a stored stream durable.
func (a *archive) sync() error {
	if len(a.playlists) == 0 {
		return nil
	}
	err := a.file.Sync()
	if a.synced == 0 {
		err = cmp.Or(err, durable.SyncFolder(a.folder))
	}
	a.synced = a.current.duration
	return err
}

func (a *archive) append(data []byte) (err error) {
	if a.unsaved {
		if err := spool.WriteMedia(filepath.Join(a.folder, spool.InitName(a.current.init)), a.header.Data, len(a.playlists) > 0); err != nil {
			return err
		}
		a.unsaved = false
	}
	if a.file == nil {
		if a.file, err = store.NewAppender(filepath.Join(a.folder, spool.SegmentName(a.current.number))); err != nil {
			return err
		}
	}
	return a.file.Append(data)
}

// end finishes the current segment, and says why it is not whole.
func (a *archive) end() (err error) {
	s := a.current
	if a.file != nil {
		err, a.file = cmp.Or(a.sync(), a.file.Close()), nil
		if s.size == 0 {
			_ = os.Remove(filepath.Join(a.folder, spool.SegmentName(s.number)))
		}
	}
	for _, list := range a.playlists {
		if s.duration > 0 {
			list.summary = list.summary.with(s)
			err = cmp.Or(err, list.update(s, true, true), list.writeIndex(list.summary))
		}
	}
	return cmp.Or(a.broken, err)
}

// drop takes the segments before a number out of the playlists, if they still list the segment
// expired. As segments expire a window after they have left it, that is once per window.
func (a *archive) drop(before, expired int) (err error) {
	for _, list := range a.playlists {
		if len(list.segments) > 0 && list.segments[0].number <= expired {
			list.segments = slices.DeleteFunc(list.segments, func(s *segment) bool { return s.number < before })
			err = cmp.Or(err, list.rewrite(nil))
		}
	}
	return err
}

// storedPlaylist is a media playlist on disk, with its index playlist. It changes only its end,
// so the cost of an update does not grow with the stream.
type storedPlaylist struct {
	path, indexPath string
	segments        []*segment // that are complete
	summary         summary    // its average bitrate leaves out the segments of earlier streams
	indexed         bool       // the index playlist has been written

	offset int64  // where the file's entries of segments end; 0: it has to be written whole
	tail   string // what follows
}

// update writes the entry of the newest segment, and with sync set waits for the disk.
func (p *storedPlaylist) update(s *segment, complete, sync bool) error {
	var previous *segment
	if n := len(p.segments); n > 0 {
		previous = p.segments[n-1]
	}
	if complete {
		p.segments = append(p.segments, s)
	}
	if p.offset == 0 || previous == nil {
		if complete {
			s = nil
		}
		return p.rewrite(s)
	}
	entry := string(s.appendStoredEntry(nil, previous))
	if err := p.writeTail(entry+endList, sync); err != nil {
		_ = p.writeTail(p.tail, false) // needs no new space
		p.offset = 0
		return err
	}
	if p.tail = entry + endList; complete {
		p.offset, p.tail = p.offset+int64(len(entry)), endList
	}
	return nil
}

func (p *storedPlaylist) writeTail(text string, sync bool) error {
	f, err := os.OpenFile(p.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt([]byte(text), p.offset); err == nil {
		err = f.Truncate(p.offset + int64(len(text)))
	}
	if err == nil && sync {
		err = durable.SyncFile(f)
	}
	return cmp.Or(err, f.Close())
}

// rewrite replaces the file. open is a segment that is still growing, or nil.
func (p *storedPlaylist) rewrite(open *segment) error {
	complete := storedText(p.segments)
	text := complete
	if open != nil {
		text = storedText(append(slices.Clip(p.segments), open))
	}
	p.offset = 0
	if err := durable.WriteFile(p.path, text, 0o644); err != nil {
		return err
	}
	if len(p.segments) > 0 {
		p.offset = int64(len(complete) - len(endList))
		p.tail = string(text[p.offset:])
	}
	return nil
}

func (p *storedPlaylist) writeIndex(m summary) error {
	err := durable.WriteFile(p.indexPath, m.indexText(false), 0o644)
	p.indexed = p.indexed || err == nil
	return err
}

// readStored reads the segments of the persistent stream in a directory, if there is one.
func readStored(folder string) ([]*segment, error) {
	text, err := os.ReadFile(filepath.Join(folder, spool.MediaName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("playlist of the earlier stream: %w", err)
	}
	return readPlaylist(string(text))
}

// resume adds the playlist of the recording in the archive's directory, with what it has so far.
func (a *archive) resume() error {
	before, err := readStored(a.folder)
	index, _ := os.ReadFile(filepath.Join(a.folder, spool.IndexName)) // the first stream finds none
	a.playlists = append(a.playlists, &storedPlaylist{
		path: filepath.Join(a.folder, spool.MediaName), indexPath: filepath.Join(a.folder, spool.IndexName), segments: before,
		summary: readSummary(string(index)),
	})
	return err
}
