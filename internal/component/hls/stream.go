package hls

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// segment is a few seconds of a stream.
type segment struct {
	number        int
	init          int // number of its init segment
	discontinuity bool
	independent   bool // starts with a keyframe
	begun         time.Time
	duration      float64 // seconds
	size          int
	complete      bool
	missing       bool    // is a gap in a stored playlist
	lives         []int64 // of its room when it began; none in the format recording-1
	component     int64   // markOf its component; 0 before the format stream-ids-1

	// Only a live stream has the rest.
	start   float64 // seconds since the stream began
	expires float64 // likewise, once it has left the playlist
	parts   []part  // of the newest segments only
	folder  string  // once it is written
	awaited bool    // its file has yet to come from an earlier run
}

func (s *segment) length() time.Duration { return time.Duration(s.duration * float64(time.Second)) }

// part is a partial segment.
type part struct {
	data        []byte // nil: it is read from the segment's file
	size        int
	duration    float64
	independent bool
}

// Ages of segments in seconds, counted from their start (8216bis §6.2.2).
const (
	partsListed = 3 * targetDuration
	partsServed = partsListed + 4*targetDuration
)

// shortWindow is the window, in seconds, of a temporary stream while the disk is nearly full.
const shortWindow = 6 * targetDuration

// streamOptions say what a stream is.
type streamOptions struct {
	lowLatency bool
	window     float64 // seconds that players can go back; 0: all
	persistent bool
	keepsFiles bool // of segments that have left the playlist
	// lowOnDisk is set if the stream gives up old segments for disk space, and says when.
	lowOnDisk  func() bool
	disk       *disk
	playable   func()                   // is called once
	save       func(state)              // is called when a segment begins or ends; may be nil
	wallClock  func(at int64) time.Time // converts the time of a chunk
	lives      func() []int64           // see component.Seat.Lives
	component  int64                    // see markOf
	earlier    *earlier                 // the recording that it continues, or nil
	next, init int                      // numbers to begin with
}

// startup is how much media players need before they start. Without low latency, their buffer
// must cover a segment and the time between two reloads.
func (o *streamOptions) startup() time.Duration {
	if o.lowLatency {
		return 3 * time.Second
	}
	return 8 * time.Second
}

// stream is what viewers see of a component. Nothing that it does for a part or a segment
// depends on the number of earlier ones.
type stream struct {
	streamOptions

	mu       sync.Mutex
	segments []*segment // that are served, with consecutive numbers
	headers  map[int]*mp4.Header
	elapsed  float64 // end of the newest part
	summary  summary
	withheld *mp4.Chunk // is listed together with the next one

	// Numbers of segments.
	first     int // the first of the component, in any run
	listed    int // the first in the playlist
	withParts int // the first whose parts are listed
	unpruned  int // the first whose parts are served
	unlost    int // the one after the newest that could not be written

	discontinuities int  // that have left the playlist
	sequence        int  // discontinuity sequence number of the newest segment
	announced       bool // an earlier run was playable
	restored        bool // it continues an earlier run
	suspended       bool // another run continues it
	started         bool
	ended           bool
	short           bool // of disk space

	changed   chan struct{} // closed when there is more
	waiting   int
	blockedAt time.Time // of the last blocking reload
	history   history
	rendered  map[bool]*text // the current playlist, by whether it is a delta update
}

func newStream(o streamOptions) *stream {
	return &stream{streamOptions: o, headers: map[int]*mp4.Header{}, changed: make(chan struct{}), rendered: map[bool]*text{}}
}

// change wakes the viewers that wait; s.mu is held.
func (s *stream) change() {
	clear(s.rendered)
	close(s.changed)
	s.changed = make(chan struct{})
}

// segment returns nil for one that is not served. s.mu is held.
func (s *stream) segment(number int) *segment {
	if number < s.next-len(s.segments) || number >= s.next {
		return nil
	}
	return s.segments[len(s.segments)-(s.next-number)]
}

// add takes the next chunk.
func (s *stream) add(c mp4.Chunk) {
	begins, starts := s.record(c)
	if c.BeforeShort {
		return
	}
	if s.save != nil && (begins || c.EndsSegment) {
		s.save(s.state())
	}
	if starts && !s.announced {
		s.playable()
	}
}

// record adds a chunk to the playlist, or withholds it. It reports whether the chunk begins a segment, and
// whether it makes the stream playable.
func (s *stream) record(c mp4.Chunk) (begins, starts bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addWithheld()
	if c.BeforeShort {
		s.withheld = &c
		return false, false
	}
	begins = s.addPart(c)
	if c.EndsSegment {
		s.endSegment(s.segment(s.next - 1))
		// Chromium's own player refuses a live playlist with fewer than three segments.
		starts = !s.started && (s.announced || len(s.segments) >= 3 && s.elapsed >= s.startup().Seconds()-0.2)
	}
	s.started, s.ended = s.started || starts || c.EndsStream, c.EndsStream
	s.change()
	return begins, starts
}

// addWithheld is called with s.mu held.
func (s *stream) addWithheld() {
	if s.withheld != nil {
		s.addPart(*s.withheld)
		s.withheld = nil
	}
}

// addPart reports whether the chunk begins a segment. s.mu is held.
func (s *stream) addPart(c mp4.Chunk) (begins bool) {
	now := s.segment(s.next - 1)
	if begins = now == nil || now.complete; begins {
		now = s.beginSegment(c)
	}
	now.parts = append(now.parts, part{c.Data, len(c.Data), c.Duration, c.Independent})
	now.duration, now.size, s.elapsed = now.duration+c.Duration, now.size+len(c.Data), s.elapsed+c.Duration
	if s.disk.Full(len(c.Data)) {
		lost := mp4.Chunk{Duration: c.Duration}
		s.disk.Add(0, func() error { s.disk.broken = spool.ErrSlowDisk; return s.disk.part(lost) })
	} else {
		s.disk.Add(len(c.Data), func() error { return s.disk.part(c) })
	}
	s.age()
	return begins
}

// beginSegment is called with s.mu held.
func (s *stream) beginSegment(c mp4.Chunk) *segment {
	first := len(s.segments) == 0
	if first {
		s.listed, s.withParts, s.unpruned = s.next, s.next, s.next
	}
	if c.Header != nil {
		s.headers[s.init], s.summary = c.Header, s.summary.showing(c.Header)
		s.init++
	}
	next := &segment{
		number: s.next, init: s.init - 1, begun: s.wallClock(c.At), start: s.elapsed, independent: c.Independent, lives: s.lives(),
		component: s.component, discontinuity: c.Header != nil && (!first || s.restored || s.earlier != nil),
	}
	// Runs overlap in a move, and their nodes' clocks differ. Dates may overlap by less than a second.
	if last := s.segment(s.next - 1); last != nil {
		if earliest := last.begun.Add(time.Duration(max(last.duration-0.5, 0.001) * float64(time.Second))); next.begun.Before(earliest) {
			next.begun = earliest
		}
	}
	if next.discontinuity && !first {
		s.sequence++
	}
	s.segments, s.next = append(s.segments, next), s.next+1
	stored, header := *next, c.Header
	stored.complete = true
	s.disk.Add(0, func() error {
		if stored.independent {
			s.disk.atKeyframe()
		}
		s.disk.begin(stored, header)
		return nil
	})
	return next
}

// endSegment is called with s.mu held.
func (s *stream) endSegment(done *segment) {
	done.complete, s.summary = true, s.summary.with(done)
	s.disk.Add(0, func() error {
		err := s.disk.end()
		s.wrote(done, s.disk.folder, s.disk.broken, s.lowOnDisk != nil && s.lowOnDisk())
		return err
	})
	s.trim()
}

// wrote notes that a segment is on disk, or why not.
func (s *stream) wrote(done *segment, folder string, err error, short bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		s.unlost = done.number + 1
	} else if done.folder = folder; done.number < s.withParts {
		done.unload()
	}
	s.short = short
	s.trim()
	s.change()
}

// unload frees the data of a segment that is on disk.
func (s *segment) unload() {
	for i := 0; s.folder != "" && i < len(s.parts); i++ {
		s.parts[i].data = nil
	}
}

// age drops the parts of old segments, first from the playlist. s.mu is held.
func (s *stream) age() {
	for ; s.elapsed-s.segment(s.withParts).start > partsListed; s.withParts++ {
		s.segment(s.withParts).unload()
	}
	for ; s.elapsed-s.segment(s.unpruned).start > partsServed; s.unpruned++ {
		s.segment(s.unpruned).parts = nil
	}
}

// trim takes the segments out of the playlist that are older than the window. So it does with
// those up to one that could not be written, because an entry must not change. s.mu is held.
func (s *stream) trim() {
	if s.ended {
		return
	}
	window := s.window
	if s.short && (window <= 0 || window > shortWindow) {
		window = shortWindow
	}
	end := s.elapsed
	if newest := s.segment(s.next - 1); !newest.complete {
		end = newest.start
	}
	for s.listed+1 < s.next {
		old, next := s.segment(s.listed), s.segment(s.listed+1)
		if rest := end - next.start; rest < minWindow+0.01 || old.number >= s.unlost && (window <= 0 || rest < window) {
			break
		}
		if s.listed++; next.discontinuity {
			s.discontinuities++
		}
		old.expires = s.elapsed + old.duration + (s.elapsed - old.start) // RFC 8216 §6.2.2
	}
	s.expire(func(o *segment) bool { return o.number < s.unpruned && (s.short || o.expires < s.elapsed) })
}

// expire stops serving the oldest segments that have left the playlist, and deletes their
// files unless they are kept. s.mu is held.
func (s *stream) expire(due func(*segment) bool) {
	count := 0
	for s.segments[count].number < s.listed && due(s.segments[count]) {
		count++
	}
	if count == 0 {
		return
	}
	gone, listed := slices.Clone(s.segments[:count]), s.listed
	clear(s.segments[:count])
	s.segments = s.segments[count:]
	maps.DeleteFunc(s.headers, func(number int, _ *mp4.Header) bool { return number < s.segments[0].init })
	if s.keepsFiles {
		return
	}
	s.disk.Add(0, func() error {
		err := s.disk.drop(listed, gone[count-1].number)
		for _, o := range gone { // an earlier directory is being uploaded, and stays as it is
			_ = os.Remove(filepath.Join(s.disk.folder, spool.SegmentName(o.number)))
		}
		return err
	})
}

// end makes the playlist final. With onlyWindow, the segments that have left it are deleted now.
func (s *stream) end(onlyWindow bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addWithheld()
	if newest := s.segment(s.next - 1); newest != nil {
		if !newest.complete { // the segmenter has failed
			s.endSegment(newest)
		}
		s.started = true
		s.expire(func(*segment) bool { return onlyWindow })
	}
	s.ended = true
	s.change()
}

// minAfterlife, in seconds, lets viewers of a short stream finish after a pause.
const minAfterlife = 5 * targetDuration

// afterlife is how long a stream is served after its end: as long as its playlist (RFC 8216
// §6.2.1), and one reload more.
func (s *stream) afterlife() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started {
		return 0
	}
	return time.Duration(max(s.elapsed-s.segment(s.listed).start+targetDuration, minAfterlife) * float64(time.Second))
}
