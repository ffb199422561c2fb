package forward

import (
	"math"
	"time"
)

// Voice activity ranks endpoints by when they last spoke. The bandwidth allocator and the choice of
// tracks for a large offer both use this ranking. Pools rank by loudness instead (speakers.go).

const (
	// speakingNow is the last speech of a track whose speech has not ended.
	speakingNow = math.MaxInt64
	// speakerHold is how long the dominant speaker keeps that role during a pause.
	speakerHold = 2 * time.Second
)

// speechEpoch also precedes the simulated time of testing/synctest, which begins in 2000.
var speechEpoch = time.Now().Add(-100 * 365 * 24 * time.Hour)

// speechClock is monotonic and positive.
func speechClock() int64 { return int64(time.Since(speechEpoch)) }

// lastSpeech is 0 for a track that has never had speech.
func (t *Track) lastSpeech() int64 {
	if on, _ := t.Speech(); on {
		return speakingNow
	}
	return t.spokeAt.Load()
}

func within(at int64, limit time.Duration, now int64) bool { return at > max(0, now-int64(limit)) }

// Recency has the time of each endpoint's last speech, over the tracks that were added.
type Recency map[string]int64

// Add notes the voice activity of a track.
func (r Recency) Add(t *Track) {
	if at := t.lastSpeech(); at > r[t.owner] {
		r[t.owner] = at
	}
}

// of counts a screen share as continuous speech.
func (r Recency) of(t *Track) int64 {
	if t.Screen() {
		return speakingNow
	}
	return r[t.owner]
}

// SpokeWithin reports whether the endpoint of a track has spoken recently.
func (r Recency) SpokeWithin(t *Track, limit time.Duration) bool {
	return within(r.of(t), limit, speechClock())
}

// Rank is higher for a more recent speaker. Muted tracks of endpoints that have never spoken come last.
func (r Recency) Rank(t *Track) int64 {
	if at := r.of(t); at > 0 || t.MutedBy() == "" {
		return at
	}
	return -1
}

// dominantSpeaker is the endpoint whose video gets priority. It stays the current one until that has
// been silent for speakerHold, because each change may cost keyframes.
func dominantSpeaker(current string, list []*downTrack, now int64) string {
	next := current
	for _, d := range list {
		switch t := d.track; {
		case t.Screen():
		case t.owner == current && within(t.lastSpeech(), speakerHold, now):
			return current
		case t.lastSpeech() == speakingNow:
			next = t.owner
		}
	}
	return next
}
