package sfu

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/run"
)

// When not all tracks fit into a client's offer (fit.go), those of recent speakers get the m-lines.
// Each exchange costs the client a negotiation, so these rules keep exchanges rare.
const (
	speakerCheck  = 250 * time.Millisecond
	exchangePause = 3 * time.Second  // between two exchanges
	recentSpeech  = 5 * time.Second  // a track that is left out qualifies for so long after speech
	minSilence    = 10 * time.Second // of a track that loses its m-line

	// maxSpares is how many m-lines of each kind are kept free for speakers, beyond those that fit. An
	// m-line must be inactive for a round before its next track, and a speaker should not wait for that.
	maxSpares = 4
)

// speakingNow is the recency of a speaker who has not stopped.
const speakingNow = math.MaxInt64

var processStart = time.Now()

// speechClock is monotonic and positive.
func speechClock() int64 { return int64(time.Since(processStart)) + 1 }

// recency has the time of the last speech, by endpoint. It lacks those that have never spoken.
type recency map[string]int64

// recency covers the tracks that the session knows, and some more.
func (s *session) recency(more []*Track) recency {
	r := recency{}
	note := func(t *Track) {
		if on, _ := t.Speech(); on {
			r[t.Owner()] = speakingNow
		} else if at := t.spokeAt.Load(); at > r[t.Owner()] {
			r[t.Owner()] = at
		}
	}
	for _, t := range slices.Concat(more, s.waiting) {
		note(t)
	}
	for _, l := range s.slots {
		if l.track != nil && !l.stale {
			note(l.track)
		}
	}
	return r
}

// of counts a screen share as speech that goes on.
func (r recency) of(t *Track) int64 {
	if t.Screen() {
		return speakingNow
	}
	return r[t.Owner()]
}

// byPriority sorts a copy: audio before video, then recent speakers first, then unmuted tracks.
func (s *session) byPriority(list []*Track) []*Track {
	if len(list) < 2 || s.peer.options.OneOffer != nil { // a player takes the first tracks in the room's order
		return list
	}
	r := s.recency(list)
	type ranked struct {
		*Track
		recency int64
	}
	ranks := make([]ranked, len(list))
	for i, t := range list {
		ranks[i] = ranked{t, r.rank(t)}
	}
	slices.SortStableFunc(ranks, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.Kind(), b.Kind()), cmp.Compare(b.recency, a.recency)) // "audio" < "video"
	})
	sorted := make([]*Track, len(list))
	for i, t := range ranks {
		sorted[i] = t.Track
	}
	return sorted
}

// rank is higher for a track that deserves an m-line more.
func (r recency) rank(t *Track) int64 {
	if at := r.of(t); at > 0 || t.MutedBy() == "" {
		return at
	}
	return -1
}

// watchSpeakers looks for speakers among the tracks that are left out, for as long as there are any.
func (s *session) watchSpeakers(after time.Duration) {
	if s.watching || s.peer.options.OneOffer != nil {
		return
	}
	s.watching = true
	run.Timer(after, s.fail, func() {
		s.post(func() {
			switch s.watching = false; {
			case !slices.ContainsFunc(s.waiting, s.peer.rules.Receives):
			case s.negotiation.state == idle && s.exchangeSpeakers(speechClock()):
				s.trigger()
				s.watchSpeakers(exchangePause)
			default:
				s.watchSpeakers(speakerCheck)
			}
		})
	})
}

// exchangeSpeakers gives m-lines to recent speakers that are left out, and takes as many from the
// tracks that have been silent longest. It reports whether there were any.
func (s *session) exchangeSpeakers(now int64) (exchanged bool) {
	r := s.recency(nil)
	speakers := slices.DeleteFunc(slices.Clone(s.waiting), func(t *Track) bool {
		return r.of(t) <= max(0, now-int64(recentSpeech)) || t.MutedBy() != "" || !s.peer.rules.Receives(t) || s.stillLeaving(t)
	})
	for _, t := range s.byPriority(speakers) {
		silent := s.longestSilent(t.Kind(), r)
		if silent == nil || r.of(silent.track) > max(0, now-int64(minSilence)) {
			continue
		}
		spare := s.takeSpare(t.Kind())
		if spare == nil {
			continue
		}
		s.placeOn(spare, t)
		left := silent.track
		s.withdraw(left.Owner(), []*Track{left})
		silent.spare = true
		s.waiting = append(slices.DeleteFunc(s.waiting, func(o *Track) bool { return o == t }), left)
		s.introduce(t.Owner(), []*Track{t})
		exchanged = true
	}
	return exchanged
}

// longestSilent is the slot whose track deserves it least; nil: none can be taken.
func (s *session) longestSilent(kind Kind, r recency) (found *slot) {
	for _, l := range s.slots {
		if l.kind == kind && l.track != nil && l.mapped && !l.leaving && !l.stale && (found == nil || r.rank(l.track) <= r.rank(found.track)) {
			found = l
		}
	}
	return found
}

// takeSpare returns a spare slot that is ready, or a new one; nil: all are waiting for a round.
func (s *session) takeSpare(kind Kind) *slot {
	spares := 0
	for _, l := range s.slots {
		if l.kind != kind || !l.spare {
			continue
		}
		if spares++; l.idle {
			l.spare = false
			return l
		}
	}
	if spares >= maxSpares {
		return nil
	}
	return s.addSlot(kind)
}
