package hls

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// The persistent streams of a room id share a directory and a playlist, which Fishjam's routes serve as one. This file
// tells them apart. An id follows from the playlist alone, so a copy has the same one, and no index can be lost.

// Stored describes one stored stream.
type Stored struct {
	ID string
	// Scope opens this stream alone, in the place of a life. It is negative, so no life equals it.
	Scope          int64
	Lives          []int64   // of its room at its end, the present one first
	Started, Ended time.Time // Started is zero, and Duration 0, if no segment is known
	Duration       time.Duration

	component int64 // see segment
}

// storedEntry is a Stored with its segments.
type storedEntry struct {
	Stored
	segments []*segment
	// scopes has one for each run. A part that was stored apart, and has joined the rest since, keeps its id that way.
	scopes []int64
}

// hashOf is positive. Playlists and signed URLs have its results, so it must never change.
func hashOf(text string) int64 {
	sum := sha256.Sum256([]byte(text))
	return int64(binary.BigEndian.Uint64(sum[:])>>1) | 1
}

// markOf stands for a component in a playlist.
func markOf(component string) int64 { return hashOf(component) }

func idOf(scope int64) string { return fmt.Sprintf("%016x", -scope) }

// scopeOf is 0 for a text that is no id.
func scopeOf(id string) int64 {
	number, err := strconv.ParseInt(id, 16, 64)
	if err != nil || number <= 0 || idOf(-number) != id {
		return 0
	}
	return -number
}

// origin is equal for the segments of one stream. Those without a mark are one stream for each life of their room.
type origin struct{ component, life int64 }

// scopeAt names the stream that begins with a segment. A part that stays on another node begins elsewhere, so it has
// an id of its own.
func (o origin) scopeAt(first *segment) int64 {
	return -hashOf(fmt.Sprint(o.component, o.life, first.number, first.begun.UnixMilli()))
}

// split returns the streams of a playlist, the oldest first.
func split(segments []*segment) (entries []*storedEntry) {
	rooms, byOrigin := mergedLives(segments), map[origin]*storedEntry{}
	for _, s := range segments {
		from := origin{component: s.component}
		if s.component == 0 {
			from.life = rooms[presentLife(s.lives)]
		}

		e := byOrigin[from]
		if e == nil {
			e = &storedEntry{Stored: Stored{Started: s.begun, component: s.component}}
			byOrigin[from], entries = e, append(entries, e)
		}
		if len(e.segments) == 0 || s.discontinuity {
			e.scopes = append(e.scopes, from.scopeAt(s))
		}
		e.segments = append(e.segments, s)
		e.Duration += s.length()
	}
	return entries
}

// mergedLives maps each life of the segments without a mark to that of the room which it has ended in.
func mergedLives(segments []*segment) map[int64]int64 {
	rooms, isRead := map[int64]int64{}, map[int64]bool{}
	for _, s := range slices.Backward(segments) {
		life := presentLife(s.lives)
		if s.component != 0 || isRead[life] { // the newest segment of a life decides, as in segmentsOf
			continue
		}

		isRead[life] = true
		if rooms[life] == 0 {
			rooms[life] = life
		}
		for _, merged := range s.lives {
			if rooms[merged] == 0 {
				rooms[merged] = rooms[life]
			}
		}
	}
	return rooms
}

// readEntries describes the streams. A directory of another server is one, also if no segment of it is known.
func (s *storedStream) readEntries() []*storedEntry {
	entries := split(s.segments)
	if s.unnamed && len(entries) == 0 {
		entries = []*storedEntry{{}}
	}

	for _, e := range entries {
		e.Lives = []int64{unnamedLife}
		if e.Started.IsZero() {
			s.describeUndated(e)
		} else {
			last := e.segments[len(e.segments)-1]
			e.Ended = last.begun.Add(last.length())
		}

		if n := len(e.segments); n > 0 && len(e.segments[n-1].lives) > 0 {
			e.Lives = e.segments[n-1].lives
		}
		e.Scope = e.scopes[0]
		e.ID = idOf(e.Scope)
	}
	return entries
}

// describeUndated takes the id from the content, so that unrelated streams of a room id on two nodes differ.
func (s *storedStream) describeUndated(e *storedEntry) {
	var content []byte
	newest := spool.IndexName
	for _, o := range e.segments {
		content, newest = fmt.Appendf(content, "%.5f,", o.duration), spool.SegmentName(o.number)
	}

	e.Ended = s.changed
	if f := s.openAny(newest); f != nil {
		defer f.Close()
		e.Ended = f.ModTime()
		if len(e.segments) == 0 {
			content, _ = io.ReadAll(io.LimitReader(f, minStoredText)) // what it has read is enough
		}
	}

	if e.Duration > 0 {
		e.Started = e.Ended.Add(-e.Duration)
	}
	e.scopes = []int64{-hashOf(string(content))}
}

// entry returns nil if no stream has a scope.
func (s *storedStream) entry(scope int64) *storedEntry {
	for _, e := range s.entries() {
		if slices.Contains(e.scopes, scope) {
			return e
		}
	}
	return nil
}

// writtenBy finds the stream of a component whose run began at a time, or returns nil.
func (s *storedStream) writtenBy(component string, began time.Time) *storedEntry {
	entries, mark := s.entries(), markOf(component)
	if i := slices.IndexFunc(entries, func(e *storedEntry) bool { return e.component == mark }); i >= 0 {
		return entries[i]
	}

	for _, e := range entries {
		if e.component == 0 && len(e.segments) > 0 && e.Ended.After(began) {
			return e
		}
	}
	return nil
}

// claimUnmarked gives a component's mark to the segments that its earlier runs have stored without one, so that the
// stream stays whole. They end the list, and first is the number of the component's first segment.
func claimUnmarked(list []*segment, first int, lives []int64, mark int64) {
	for _, o := range slices.Backward(list) {
		isOwn := o.component == 0 && o.number >= first && slices.Contains(lives, presentLife(o.lives))
		if !isOwn {
			return
		}
		o.component = mark
	}
}
