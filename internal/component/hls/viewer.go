package hls

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// Limits of viewers that wait for what is not there yet (8216bis §6.2.5.2).
const (
	maxWaiting       = 2000
	waitLimit        = 3 * targetDuration * time.Second
	maxSegmentsAhead = 2
	maxPartsAhead    = 6 // three seconds
)

// mediaFile is the meaning of a file name that is not a playlist's.
type mediaFile struct {
	init   bool
	number int
	index  int // of a part; -1: the whole segment
}

func parseMediaName(name string) (f mediaFile, ok bool) {
	if n, _ := fmt.Sscanf(name, "muxed_segment_%d_"+spool.Track+"_%d_part.m4s", &f.number, &f.index); n == 2 {
		return f, f.index >= 0 && name == partName(f.number, f.index)
	} else if f.index = -1; n == 1 {
		return f, name == spool.SegmentName(f.number)
	}
	_, _ = fmt.Sscanf(name, "muxed_header_"+spool.Track+"_part_%d.mp4", &f.number)
	f.init = true
	return f, name == spool.InitName(f.number)
}

// open finds a file, or waits for one that is about to come. The status is that of HTTP. Before
// the stream is playable it has no files, because players that find too few fail or stall.
func (s *stream) open(ctx context.Context, name string, query url.Values) (*File, int) {
	if status := s.awaitStart(ctx); status != http.StatusOK {
		return nil, status
	}
	if name == spool.MediaName || name == deltaName {
		return s.playlist(ctx, name == deltaName || query.Has("_HLS_skip"), query)
	}
	var file *File
	switch m, ok := parseMediaName(name); {
	case name == spool.IndexName:
		file = s.index()
	case !ok:
	case m.init:
		file = s.initSegment(m.number)
	case m.index < 0 || s.lowLatency:
		if status := s.awaitMedia(ctx, m); status != http.StatusOK {
			return nil, status
		}
		file = s.media(m)
	}
	if file == nil {
		return nil, http.StatusNotFound
	}
	return file, http.StatusOK
}

// awaitStart lets the viewers of a run that has crashed wait for the first segment of this one.
func (s *stream) awaitStart(ctx context.Context) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.await(ctx, func() bool { return s.started || !s.announced })
	if status == http.StatusOK && !s.started {
		return http.StatusNotFound
	}
	return status
}

func (s *stream) index() *File {
	s.mu.Lock()
	defer s.mu.Unlock()
	return memoryFile(time.Time{}, s.summary.indexText(true))
}

func (s *stream) initSegment(number int) *File {
	s.mu.Lock()
	defer s.mu.Unlock()
	if header := s.headers[number]; header != nil {
		return memoryFile(time.Time{}, header.Data)
	}
	return nil
}

// media returns a complete segment or a part, or nil.
func (s *stream) media(m mediaFile) *File {
	at := s.locate(m)
	if at.data != nil {
		return memoryFile(at.begun, at.data...)
	} else if at.folder == "" {
		return nil
	}
	f := diskFile(at.folder, spool.SegmentName(m.number))
	if f != nil && m.index >= 0 {
		f.ReadSeeker = io.NewSectionReader(f.file, int64(at.offset), int64(at.size))
	}
	return f
}

// location says where a segment or a part is: in memory, or else in a file of folder.
type location struct {
	data         pieces
	begun        time.Time
	folder       string
	offset, size int
}

// locate returns the zero location for media that does not exist or is incomplete.
func (s *stream) locate(m mediaFile) location {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := s.segment(m.number)
	if o == nil || m.index >= len(o.parts) || m.index < 0 && !o.complete {
		return location{}
	}
	at := location{begun: o.begun, folder: o.folder, size: o.size}
	for i, p := range o.parts {
		if i < m.index {
			at.offset += p.size
		} else if i == m.index {
			at.size = p.size
		}
		if p.data != nil && (m.index < 0 || i == m.index) {
			at.data = append(at.data, p.data)
		}
	}
	return at
}

// playlist returns the media playlist, once it has what the query names.
func (s *stream) playlist(ctx context.Context, delta bool, query url.Values) (*File, int) {
	if status := s.awaitDirectives(ctx, query); status != http.StatusOK {
		return nil, status
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.render(delta)
	return &File{ReadSeeker: t.plain.reader(), text: t}, http.StatusOK
}

// awaitDirectives waits for what _HLS_msn and _HLS_part name.
func (s *stream) awaitDirectives(ctx context.Context, query url.Values) int {
	hasPart := query.Has("_HLS_part")
	if !hasPart && !query.Has("_HLS_msn") {
		return http.StatusOK
	}
	number, err := strconv.ParseUint(query.Get("_HLS_msn"), 10, 31)
	var index uint64
	if hasPart && err == nil {
		index, err = strconv.ParseUint(query.Get("_HLS_part"), 10, 31)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	next, nextIndex := s.nextPart()
	if int(number) > next {
		nextIndex = 0
	}
	switch {
	case s.ended, err == nil && !s.lowLatency:
		return http.StatusOK
	case err != nil, int(number) > s.next-1+maxSegmentsAhead, int(number) >= next && int(index) >= nextIndex+maxPartsAhead:
		return http.StatusBadRequest
	}
	s.blockedAt = time.Now()
	return s.await(ctx, func() bool {
		o := s.segment(int(number))
		if o == nil || s.next-1 > o.number {
			return int(number) < s.next
		}
		// An index beyond a segment's last part means the first part of the next segment.
		return hasPart && int(index) < len(o.parts) || !hasPart && o.complete
	})
}

// hasPartViewers reports whether a player follows the stream with low latency.
func (s *stream) hasPartViewers() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.blockedAt) < waitLimit
}

// awaitMedia waits for a part that is hinted or follows the hinted one, or for a file of an earlier run.
func (s *stream) awaitMedia(ctx context.Context, m mediaFile) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.await(ctx, func() bool {
		number, index := s.nextPart()
		soon := m.number == number && m.index >= index && m.index <= index+1 || m.number == number+1 && m.index == 0
		return !soon && !s.awaits(m.number)
	})
}

// await waits for a condition, or for the end of the stream. s.mu is held, also for done.
func (s *stream) await(ctx context.Context, done func() bool) int {
	if s.ended || done() {
		return http.StatusOK
	}
	if s.waiting >= maxWaiting {
		return http.StatusServiceUnavailable
	}
	s.waiting++
	defer func() { s.waiting-- }()
	ctx, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	for !s.ended && !done() {
		if s.suspended {
			return StatusMoved
		}
		if ctx.Err() != nil {
			return http.StatusServiceUnavailable
		}
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		s.mu.Lock()
	}
	return http.StatusOK
}
