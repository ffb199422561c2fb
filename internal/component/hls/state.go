package hls

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// Limits of a saved playlist, which every node gets once per segment.
const (
	maxSavedSegments = 150
	maxSavedHeaders  = 8
)

// spareNumbers are skipped after a crash. That run may have published more than it saved, and behind
// a network partition it continues. They last it for about an hour.
const spareNumbers = 1000

// state is what the next run needs to continue the live playlist. It is part of the format state-1.
type state struct {
	First      int            // number of the component's first segment
	Next, Init int            // the first unused numbers
	Playable   bool           `json:",omitzero"`
	Index      string         `json:",omitzero"` // the index playlist
	Sequence   int            `json:",omitzero"` // discontinuity sequence number of the last segment
	Headers    map[int][]byte `json:",omitzero"`
	Segments   []savedSegment `json:",omitzero"` // those before Next
}

type savedSegment struct {
	Init          int         `json:"i,omitzero"`
	Begun         int64       `json:"t"`          // Unix milliseconds
	Duration      float64     `json:"d,omitzero"` // 0: it is not complete
	Discontinuity bool        `json:"x,omitzero"`
	Parts         []savedPart `json:"p,omitzero"`
}

type savedPart struct {
	Size        int     `json:"s"`
	Duration    float64 `json:"d"`
	Independent bool    `json:"k,omitzero"`
}

func (s *stream) state() state {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := state{First: s.first, Next: s.next, Init: s.init, Playable: s.started || s.announced, Sequence: s.sequence, Headers: map[int][]byte{}}
	if len(s.segments) == 0 {
		return st
	}
	st.Index = string(s.summary.indexText(true))
	from := s.next
	for ; from > max(s.listed, s.next-maxSavedSegments); from-- {
		init := s.segment(from - 1).init
		if st.Headers[init] == nil && len(st.Headers) == maxSavedHeaders {
			break
		}
		st.Headers[init] = s.headers[init].Data
	}
	for ; from < s.next; from++ {
		o := s.segment(from)
		saved := savedSegment{Init: o.init, Begun: o.begun.UnixMilli(), Discontinuity: o.discontinuity}
		if o.complete {
			saved.Duration = o.duration
		}
		if o.complete && s.lowLatency && from >= s.withParts {
			for _, p := range o.parts {
				saved.Parts = append(saved.Parts, savedPart{p.size, p.duration, p.independent})
			}
		}
		st.Segments = append(st.Segments, saved)
	}
	return st
}

// lists reports whether a stored segment is one of the saved ones.
func (st state) lists(o *segment) bool {
	i := o.number - (st.Next - len(st.Segments))
	return i >= 0 && i < len(st.Segments) && st.Segments[i].Begun == o.begun.UnixMilli()
}

// claim makes the segments of earlier runs in a directory those of the component. Without any of them, the directory's
// last stream is another one, whatever its numbers.
func (st state) claim(stored []*segment, lives []int64, mark int64) {
	claimUnnamed(stored, st.First, lives)
	if slices.ContainsFunc(stored, st.lists) {
		claimUnmarked(stored, st.First, lives, mark)
	}
}

// restore continues the playlist of an earlier run, before the stream is served. If numbers must be
// skipped, the earlier segments leave the playlist: as gaps, they would keep hls.js from starting.
func (s *stream) restore(st state, orderly bool) {
	spare := spareNumbers
	if n := len(st.Segments); orderly && (n == 0 || st.Segments[n-1].Duration > 0) {
		spare = 0
	}
	s.first, s.next, s.init = st.First, max(s.next, st.Next+spare), max(s.init, st.Init+spare)
	s.announced, s.summary, s.sequence, s.discontinuities = st.Playable, readSummary(st.Index), st.Sequence, st.Sequence
	if s.restored = true; s.next != st.Next || len(st.Segments) == 0 {
		s.sequence++
		s.discontinuities++
		return
	}
	s.started, s.listed = st.Playable, st.Next-len(st.Segments)
	s.withParts, s.unpruned = s.listed, s.listed
	for i, saved := range st.Segments {
		o := &segment{
			number: s.listed + i, init: saved.Init, discontinuity: saved.Discontinuity, begun: time.UnixMilli(saved.Begun),
			duration: saved.Duration, complete: true, awaited: true, start: s.elapsed,
		}
		for _, p := range saved.Parts {
			o.parts = append(o.parts, part{size: p.Size, duration: p.Duration, independent: p.Independent})
		}
		if i > 0 && o.discontinuity {
			s.discontinuities--
		}
		s.headers[o.init] = &mp4.Header{Data: st.Headers[o.init]}
		s.segments, s.elapsed = append(s.segments, o), s.elapsed+o.duration
	}
	s.age()
}

// awaits reports whether a segment is listed, and its file has yet to come from an earlier run.
// s.mu is held.
func (s *stream) awaits(number int) bool {
	o := s.segment(number)
	return o != nil && o.awaited
}

// arrived notes that a segment of an earlier run is in a directory.
func (s *stream) arrived(number int, folder string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.awaits(number) {
		o := s.segment(number)
		o.awaited, o.folder = false, folder
		s.change()
	}
}

// suspend sends the viewers that wait to the next run.
func (s *stream) suspend() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspended = true
	s.change()
}
