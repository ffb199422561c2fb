package forward

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/voice"
)

const (
	// rankDelay collects the changes of loudness for one ranking.
	rankDelay = 30 * time.Millisecond
	// contestPeriod is how often pools compare their speakers while more are audible than fit.
	contestPeriod = 200 * time.Millisecond
	// DisplaceMargin is by how much a track must outrank one that is still audible: 6 dB, or a pause of 300 ms.
	DisplaceMargin = 6 * voice.PerDecibel
	// dominantPause is the longest pause through which a speaker stays dominant.
	dominantPause = int64(2 * time.Second)
)

// Speakers ranks the audio tracks of a room once for all its pools.
type Speakers struct {
	now  func() int64
	wake func() // has the pools look at the ranking

	due     atomic.Bool
	soon    *time.Timer
	ranking atomic.Pointer[Ranking]

	mu                           sync.Mutex
	again                        *time.Timer
	tracks, unmuted, alwaysHeard []*Track
	dominant                     *Track
	dominantAt                   int64 // when it last spoke fluently
	smallest, largest            int   // numbers of audio slots among the pools so far
	wokenAt                      int64
}

// Ranking is never changed.
type Ranking struct {
	Audible      []Speaker // the highest rank first
	All, Unmuted []*Track
	AlwaysHeard  []*Track // as the backend has marked them
	Dominant     *Track   // the current speaker, or nil
}

// Speaker is an audible track.
type Speaker struct {
	Track *Track
	Until int64 // see AudibleUntil
}

// Ranking is the newest one. Any goroutine may call it.
func (s *Speakers) Ranking() *Ranking { return s.ranking.Load() }

// Close detaches the tracks, so that their packets start no more rankings.
func (s *Speakers) Close() {
	for _, t := range s.Ranking().All {
		t.loudness.speakers.Store(nil)
		t.loudness.contested.Store(false)
	}
	s.SetTracks(nil, nil)
}

// NewSpeakers returns an empty ranking. A timer calls wake when pools may want other tracks, and
// failed after a panic.
func NewSpeakers(now func() int64, wake func(), failed func(error)) *Speakers {
	s := &Speakers{now: now, wake: wake}
	s.ranking.Store(&Ranking{})
	s.soon, s.again = run.Timer(time.Hour, failed, s.rank), run.Timer(time.Hour, failed, s.rank)
	s.soon.Stop()
	s.again.Stop()
	return s
}

// rankSoon may be called on the packet path.
func (s *Speakers) rankSoon() {
	if !s.due.Load() && !s.due.Swap(true) {
		s.soon.Reset(rankDelay)
	}
}

// Serve notes the number of audio slots of a pool.
func (s *Speakers) Serve(slots int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.smallest
	s.smallest, s.largest = min(cmp.Or(s.smallest, slots), slots), max(s.largest, slots)
	if s.smallest != before {
		s.markContested()
	}
}

func (s *Speakers) markContested() {
	for _, t := range s.tracks {
		t.loudness.contested.Store(s.smallest > 0 && len(s.tracks) > s.smallest)
	}
}

// SetTracks replaces the tracks, and must follow each mute. The caller wakes the pools.
func (s *Speakers) SetTracks(tracks, alwaysHeard []*Track) {
	for _, t := range tracks {
		t.loudness.speakers.Store(s)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tracks, s.alwaysHeard = tracks, alwaysHeard
	s.unmuted = slices.DeleteFunc(slices.Clone(tracks), func(t *Track) bool { return t.MutedBy() != "" })
	s.markContested()
	s.update()
}

func (s *Speakers) rank() {
	s.due.Store(false)
	if s.lockAndUpdate() {
		s.wake()
	}
}

func (s *Speakers) lockAndUpdate() (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.update()
}

// update reports whether a pool may want other tracks now. s.mu is held.
func (s *Speakers) update() (changed bool) {
	now, before, next := s.now(), s.ranking.Load(), &Ranking{All: s.tracks, Unmuted: s.unmuted, AlwaysHeard: s.alwaysHeard}
	for _, t := range s.tracks {
		if until := AudibleUntil(t, now); until > now {
			next.Audible = append(next.Audible, Speaker{t, until})
		}
	}
	slices.SortStableFunc(next.Audible, func(a, b Speaker) int { return cmp.Compare(b.Until, a.Until) })
	next.Dominant = s.followDominant(next.Audible, now)
	s.ranking.Store(next)

	top := func(r *Ranking) []Speaker { return r.Audible[:min(len(r.Audible), s.largest+1)] } // one may be the pool's own
	changed = slices.ContainsFunc(top(next), func(a Speaker) bool {
		return !slices.ContainsFunc(top(before), func(b Speaker) bool { return a.Track == b.Track })
	})
	changed = changed || len(s.tracks) > s.smallest && rose(top(before), top(next), now)
	if len(next.Audible) > s.smallest {
		s.again.Reset(contestPeriod)
		changed = changed || now-s.wokenAt >= int64(contestPeriod)
	} else if len(before.Audible) > s.smallest {
		changed = true // a track that lost the contest fits now
	}
	if changed {
		s.wokenAt = now
	}
	return changed
}

// rose reports whether a track has begun to speak. It may have been among the first before, without
// the margin that gets it a slot.
func rose(before, next []Speaker, now int64) bool {
	steady := now + voice.Steady(0) + DisplaceMargin
	return slices.ContainsFunc(before, func(b Speaker) bool {
		return b.Until < steady && slices.ContainsFunc(next, func(a Speaker) bool { return a.Track == b.Track && a.Until >= steady })
	})
}

// followDominant keeps the dominant speaker until it pauses, however loud the others are. s.mu is held.
func (s *Speakers) followDominant(audible []Speaker, now int64) *Track {
	i := slices.IndexFunc(audible, func(a Speaker) bool { return a.Track == s.dominant })
	if i < 0 || now-s.dominantAt > dominantPause {
		s.dominant, i = nil, 0
	}
	if i < len(audible) && audible[i].Until-now >= voice.Fluent {
		s.dominant, s.dominantAt = audible[i].Track, now
	}
	return s.dominant
}
