package sfu

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/run"
)

const (
	// rankDelay collects the changes of loudness for one ranking.
	rankDelay = 30 * time.Millisecond
	// contestPeriod is how often pools compare their speakers while more are audible than fit.
	contestPeriod = 200 * time.Millisecond
	// displaceMargin is by how much a speaker must be louder than one who is still audible: 6 dB.
	displaceMargin = 6 * decayPerDecibel
)

// speakers ranks the audio tracks of a room once for all its pools.
type speakers struct {
	now  func() int64
	wake func() // has the pools look at the ranking

	due     atomic.Bool
	soon    *time.Timer
	ranking atomic.Pointer[ranking]

	mu                sync.Mutex
	again             *time.Timer
	tracks            []*Track
	smallest, largest int // numbers of audio slots among the pools so far
	wokenAt           int64
}

// ranking is never changed.
type ranking struct {
	audible []speaker // the loudest first
	all     []*Track
}

type speaker struct {
	track *Track
	until int64
}

func newSpeakers(now func() int64, wake func(), failed func(error)) *speakers {
	s := &speakers{now: now, wake: wake}
	s.ranking.Store(&ranking{})
	s.soon, s.again = run.Timer(time.Hour, failed, s.rank), run.Timer(time.Hour, failed, s.rank)
	s.soon.Stop()
	s.again.Stop()
	return s
}

// rankSoon may be called on the packet path.
func (s *speakers) rankSoon() {
	if !s.due.Load() && !s.due.Swap(true) {
		s.soon.Reset(rankDelay)
	}
}

// serve notes the number of audio slots of a pool.
func (s *speakers) serve(slots int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.smallest, s.largest = min(cmp.Or(s.smallest, slots), slots), max(s.largest, slots)
}

// setTracks replaces the tracks. The caller wakes the pools.
func (s *speakers) setTracks(tracks []*Track) {
	for _, t := range tracks {
		t.loudness.speakers.Store(s)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tracks = tracks
	s.update()
}

func (s *speakers) rank() {
	s.due.Store(false)
	if s.lockAndUpdate() {
		s.wake()
	}
}

func (s *speakers) lockAndUpdate() (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.update()
}

// update reports whether a pool may want other tracks now. s.mu is held.
func (s *speakers) update() (changed bool) {
	now, before, next := s.now(), s.ranking.Load(), &ranking{all: s.tracks}
	for _, t := range s.tracks {
		if until := t.audibleUntil(now); until > now {
			next.audible = append(next.audible, speaker{t, until})
		}
	}
	slices.SortStableFunc(next.audible, func(a, b speaker) int { return cmp.Compare(b.until, a.until) })
	s.ranking.Store(next)

	top := func(r *ranking) []speaker { return r.audible[:min(len(r.audible), s.largest+1)] } // one may be the pool's own
	changed = slices.ContainsFunc(top(next), func(a speaker) bool {
		return !slices.ContainsFunc(top(before), func(b speaker) bool { return a.track == b.track })
	})
	if len(next.audible) > s.smallest {
		s.again.Reset(contestPeriod)
		changed = changed || now-s.wokenAt >= int64(contestPeriod)
	} else if len(before.audible) > s.smallest {
		changed = true // a track that lost the contest fits now
	}
	if changed {
		s.wokenAt = now
	}
	return changed
}
