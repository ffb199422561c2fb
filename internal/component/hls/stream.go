package hls

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/mp4"
)

// segment is a piece of a few seconds.
type segment struct {
	number        int
	init          int // number of its init segment
	discontinuity bool
	independent   bool // begins with a key frame
	begun         time.Time
	duration      float64 // seconds
	size          int
	parts         []mp4.Part // data of the newest segments only
	complete      bool
	written       bool // to disk
	missing       bool // could not be written
}

// Limits of viewers that wait for what is not there yet.
const (
	maxWaiting = 2000
	waitLimit  = 3 * targetDuration * time.Second
)

// streamOptions say what a stream is.
type streamOptions struct {
	lowLatency bool
	window     float64 // seconds that players can go back; 0: all
	persistent bool
	// lowOnDisk is set if the stream gives up old segments for disk space, and says when.
	lowOnDisk  func() bool
	disk       *disk
	playable   func() // is called once
	continues  bool   // a recording of an earlier stream
	next, init int    // numbers to begin with
}

// stream is what viewers see of a component.
type stream struct {
	streamOptions

	mu       sync.Mutex
	segments []*segment
	headers  map[int]*mp4.Header
	left     int           // discontinuities that are not listed any more
	changed  chan struct{} // closed when there is more
	waiting  int
	ended    bool
	told     bool
	short    bool               // of disk space
	removed  int                // number of the first segment that may still be on disk
	text     map[listing]string // playlists as they are now
}

func newStream(o streamOptions) *stream {
	return &stream{streamOptions: o, headers: map[int]*mp4.Header{}, changed: make(chan struct{}), text: map[listing]string{}}
}

// change tells viewers that there is more; s.mu is held.
func (s *stream) change() {
	clear(s.text)
	close(s.changed)
	s.changed = make(chan struct{})
}

// Begin implements mp4.Sink.
func (s *stream) Begin(header *mp4.Header, discontinuity bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := &segment{number: s.next, begun: time.Now(), discontinuity: discontinuity || header != nil && len(s.segments) == 0 && s.continues}
	s.next++
	if header != nil {
		s.headers[s.init] = header
		s.init++
	}
	next.init = s.init - 1
	s.segments = append(s.segments, next)
	stored := *next
	stored.complete = true
	s.disk.add(0, func() error { s.disk.begin(stored, header); return nil })
}

// Part implements mp4.Sink.
func (s *stream) Part(p mp4.Part) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.segments[len(s.segments)-1]
	if len(now.parts) == 0 {
		now.independent = p.Independent
	}
	now.parts = append(now.parts, p)
	now.duration += p.Duration
	now.size += len(p.Data)
	if s.disk.full(len(p.Data)) {
		lost := mp4.Part{Duration: p.Duration}
		s.disk.add(0, func() error { s.disk.broken = errSlowDisk; return s.disk.part(lost) })
	} else {
		s.disk.add(len(p.Data), func() error { return s.disk.part(p) })
	}
	s.change()
}

// End implements mp4.Sink.
func (s *stream) End() {
	s.mu.Lock()
	now := s.segments[len(s.segments)-1]
	now.complete = true
	s.disk.add(0, func() error {
		err := s.disk.end()
		s.wrote(now, s.disk.broken, s.lowOnDisk != nil && s.lowOnDisk())
		return err
	})
	s.trim()
	first := !s.told
	s.told = true
	s.change()
	s.mu.Unlock()
	if first {
		s.playable()
	}
}

func (s *segment) data() []byte {
	b := make([]byte, 0, s.size)
	for _, p := range s.parts {
		b = append(b, p.Data...)
	}
	return b
}

// wrote notes that a segment is on disk, or why not.
func (s *stream) wrote(done *segment, err error, short bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	done.written, done.missing = err == nil, err != nil
	s.short = short
	s.trim()
	s.change()
}

// forget drops what is on disk, but for the newest segments. s.mu is held.
func (s *stream) forget() {
	for i, old := range s.segments {
		if i < len(s.segments)-segmentsWithParts && (old.written || old.missing) {
			old.parts = nil
		}
	}
}

// trim takes segments out of the playlist that are older than the window. Their files go a
// little later: somebody may be reading them. s.mu is held.
func (s *stream) trim() {
	s.forget()
	window := s.window
	if s.short && (window <= 0 || window > shortWindow) {
		window = shortWindow
	}
	if window <= 0 {
		return
	}
	length := 0.0
	for _, o := range s.segments {
		length += o.duration
	}
	before := len(s.segments)
	for len(s.segments) > 1 && length-s.segments[0].duration >= window {
		length -= s.segments[0].duration
		s.segments = s.segments[1:]
		if s.segments[0].discontinuity {
			s.left++
		}
	}
	if s.persistent || len(s.segments) == before {
		return
	}
	first, from := s.segments[0].number, s.removed
	s.removed = max(from, first-segmentsWithParts)
	s.disk.add(0, func() error {
		err := s.disk.drop(first)
		for number := from; number < first-segmentsWithParts; number++ {
			s.disk.remove(number)
		}
		return err
	})
}

// shortWindow is the window, in seconds, of a temporary stream while the disk is nearly full.
const shortWindow = 6 * targetDuration

// end has viewers that wait go, and answers nobody any more.
func (s *stream) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	s.change()
}

// File is what a viewer gets.
type File struct {
	io.ReadSeekCloser
	changed time.Time
}

// ModTime is when it was made, the zero time if that does not matter.
func (f *File) ModTime() time.Time { return f.changed }

type inMemory struct{ *bytes.Reader }

func (inMemory) Close() error { return nil }

func memoryFile(data []byte, changed time.Time) *File {
	return &File{inMemory{bytes.NewReader(data)}, changed}
}

// open finds a file, or waits for one that is about to come. The status is that of HTTP.
func (s *stream) open(ctx context.Context, name string, query url.Values) (*File, int) {
	if query.Has("_HLS_skip") {
		name = strings.TrimSuffix(strings.TrimSuffix(name, ".m3u8"), "_delta") + "_delta.m3u8"
	}
	switch {
	case name == mediaName || name == deltaName:
		return s.playlist(ctx, name == deltaName, query)
	case name == indexName:
		s.mu.Lock()
		defer s.mu.Unlock()
		header := s.headers[s.init-1]
		if !s.told || header == nil || s.ended {
			return nil, http.StatusNotFound
		}
		return memoryFile([]byte(indexPlaylist(header, s.segments)), time.Time{}), http.StatusOK
	}
	var number, piece int
	if n, _ := fmt.Sscanf(name, "muxed_segment_%d_"+track+"_%d_part.m4s", &number, &piece); n == 2 && name == partName(number, piece) {
		return s.part(ctx, number, piece)
	}
	if n, _ := fmt.Sscanf(name, "muxed_segment_%d_"+track+".m4s", &number); n == 1 && name == segmentName(number) {
		if f := s.recent(number); f != nil {
			return f, http.StatusOK
		}
		if s.growing(number) {
			return nil, http.StatusNotFound
		}
	}
	if n, _ := fmt.Sscanf(name, "muxed_header_"+track+"_part_%d.mp4", &number); n == 1 && name == initName(number) {
		s.mu.Lock()
		header := s.headers[number]
		s.mu.Unlock()
		if header != nil {
			return memoryFile(header.Data, time.Time{}), http.StatusOK
		}
	}
	return s.disk.open(name)
}

// recent is a segment that is in memory, else nil.
func (s *stream) recent(number int) *File {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.segments {
		if o.number == number && o.complete && o.parts != nil {
			return memoryFile(o.data(), o.begun)
		}
	}
	return nil
}

// growing reports whether the file of a segment may be incomplete, and must not reach a cache.
func (s *stream) growing(number int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.segments, func(o *segment) bool { return o.number == number && !o.written })
}

// playlist gives the media playlist, once it has what the query names.
func (s *stream) playlist(ctx context.Context, delta bool, query url.Values) (*File, int) {
	if text := query.Get("_HLS_msn"); text != "" && s.lowLatency {
		number, err := strconv.Atoi(text)
		piece := -1 // the whole segment
		if text := query.Get("_HLS_part"); text != "" && err == nil {
			piece, err = strconv.Atoi(text)
		}
		if err != nil || number < 0 {
			return nil, http.StatusBadRequest
		}
		if status := s.await(ctx, number, piece); status != http.StatusOK {
			return nil, status
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended || !s.told {
		return nil, http.StatusNotFound
	}
	form := listing{lowLatency: s.lowLatency, delta: delta}
	text, ok := s.text[form]
	if !ok {
		shown := s.segments
		if last := len(shown) - 1; !s.lowLatency || len(shown[last].parts) == 0 {
			shown = slices.DeleteFunc(slices.Clone(shown), func(o *segment) bool { return !o.complete })
		}
		text = mediaPlaylist(shown, s.left, form)
		s.text[form] = text
	}
	return memoryFile([]byte(text), time.Time{}), http.StatusOK
}

// has reports whether a part is there, or (-1) a whole segment. s.mu is held.
func (s *stream) has(number, piece int) bool {
	for _, o := range slices.Backward(s.segments) {
		if o.number <= number {
			return o.number == number && (o.complete || piece >= 0 && piece < len(o.parts))
		}
	}
	return true // long ago
}

// await waits until a part is there.
func (s *stream) await(ctx context.Context, number, piece int) int {
	ctx, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	counted := false
	defer func() {
		if counted {
			s.mu.Lock()
			s.waiting--
			s.mu.Unlock()
		}
	}()
	for {
		s.mu.Lock()
		switch {
		case s.ended:
			s.mu.Unlock()
			return http.StatusNotFound
		case s.has(number, piece):
			s.mu.Unlock()
			return http.StatusOK
		case number > s.next+1: // two beyond the newest
			s.mu.Unlock()
			return http.StatusBadRequest
		case !counted && s.waiting >= maxWaiting:
			s.mu.Unlock()
			return http.StatusServiceUnavailable
		case !counted:
			counted = true
			s.waiting++
		}
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return http.StatusServiceUnavailable
		}
	}
}

// part gives a part; the next one is waited for.
func (s *stream) part(ctx context.Context, number, piece int) (*File, int) {
	if !s.lowLatency || piece < 0 {
		return nil, http.StatusNotFound
	}
	s.mu.Lock()
	soon := false
	if last := len(s.segments) - 1; last >= 0 {
		newest := s.segments[last]
		soon = number == newest.number && piece <= len(newest.parts)+1 || number == newest.number+1 && piece == 0
	}
	s.mu.Unlock()
	if soon {
		if status := s.await(ctx, number, piece); status != http.StatusOK {
			return nil, status
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.segments {
		if o.number == number && piece < len(o.parts) && !s.ended {
			return memoryFile(o.parts[piece].Data, o.begun), http.StatusOK
		}
	}
	return nil, http.StatusNotFound
}

// Streams are the streams of this node's rooms. The zero value is ready.
type Streams struct {
	mu    sync.Mutex
	live  map[string]*stream
	ended map[string]ending // by room
}

// ending is where the numbers of a stream ended. Another one of the room goes on with
// them for a while: somebody may have kept files of the first.
type ending struct {
	next, init int
	at         time.Time
}

// KeepFor is how long segments may be kept by whoever passes them on.
const KeepFor = time.Minute

// begin makes a stream the one of a room.
func (l *Streams) begin(room string, s *stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.live == nil {
		l.live, l.ended = map[string]*stream{}, map[string]ending{}
	}
	for id, e := range l.ended {
		if time.Since(e.at) > 2*KeepFor {
			delete(l.ended, id)
		}
	}
	if e, ok := l.ended[room]; ok {
		s.next, s.init = max(s.next, e.next), max(s.init, e.init)
	}
	s.removed = s.next
	l.live[room] = s
}

// end ends a stream.
func (l *Streams) end(room string, s *stream) {
	s.end()
	s.mu.Lock()
	last := ending{s.next, s.init, time.Now()}
	s.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended[room] = last
	if l.live[room] == s {
		delete(l.live, room)
	}
}

func (l *Streams) find(room string) *stream {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.live[room]
}

// Live reports whether a room is streamed now.
func (l *Streams) Live(room string) bool { return l.find(room) != nil }

// Open finds a file of a room's stream; status is that of HTTP: 400, 404 or 503 without
// one. It may wait for what is about to come.
func (l *Streams) Open(ctx context.Context, room, name string, query url.Values) (f *File, status int) {
	s := l.find(room)
	if s == nil || name != filepath.Base(name) {
		return nil, http.StatusNotFound
	}
	return s.open(ctx, name, query)
}
