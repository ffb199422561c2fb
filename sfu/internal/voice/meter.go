// Package voice tells speech from noise by audio levels (RFC 6464), and measures the levels of Opus
// packets that carry none.
//
// Like Volfin and Cohen's dominant speaker identification, it judges activity above a track's noise
// floor on three time scales: a frame, a syllable and a phrase. Their method picks one speaker a few
// times a second. A pool needs an order of all tracks at the first syllable, so here each time scale
// raises a score.
package voice

import (
	"slices"
	"time"
)

// Levels are in -dBov: 0 is the loudest.
const (
	// Silence is the level of digital silence.
	Silence = 127
	// faintLevel is the quietest audio that gets a score, and quietLevel the quietest speech.
	faintLevel = 60
	quietLevel = 55
	// fullLevel is that of a voice near its microphone. Louder audio scores no higher.
	fullLevel = 30
)

// A score is a duration in nanoseconds, and falls by one second per second. So the time at which it
// runs out orders tracks, and a silent track needs no updates.
const (
	// PerDecibel is the score of each decibel between quietLevel and fullLevel.
	PerDecibel = int64(50 * time.Millisecond)
	// Syllable is the score of a first syllable at full level.
	Syllable = speechScore + (quietLevel-fullLevel)*PerDecibel
	// Fluent is reached only by a phrase near full level.
	Fluent = Syllable + syllableBonus + PerDecibel
	// Highest is the highest score.
	Highest = Syllable + (phraseSyllables-1)*syllableBonus

	faintScore    = int64(250 * time.Millisecond)
	novelScore    = int64(2 * time.Second) // above all steady audio
	speechScore   = int64(2400 * time.Millisecond)
	syllableBonus = int64(600 * time.Millisecond)
)

const (
	// Frame is the duration that one level describes.
	Frame = 20 * time.Millisecond
	// SyllableFrames is longer than a clap or a keystroke.
	SyllableFrames = 7

	floorFrames     = 50  // the noise floor is the quietest frame of one to two such periods
	pauseFrames     = 10  // activity after this pause is an onset
	onsetFrames     = 25  // a syllable belongs to an onset of up to this age
	phraseFrames    = 100 // after this pause, syllables count from zero
	peakDecayFrames = 25  // for each decibel
	phraseSyllables = 3

	activeRise   = 8  // decibels above the noise floor
	novelRise    = 10 // decibels above the track's recent noises
	swellRise    = 2  // decibels beyond the two largest steps of a rise
	plateauRise  = 20 // decibels above the noise floor
	plateauRange = 10 // decibels between its frames
	vowelFrames  = 5  // the active frames of a syllable
)

// Meter scores one track. The zero value is ready.
type Meter struct {
	recent [SyllableFrames]uint8 // the newest last
	floors [2]uint8              // of the current and the previous period
	peak   uint8                 // of recent audio that was not speech

	rise      rise
	syllables int
	separated bool  // the level has dipped since the last syllable
	vowel     uint8 // the level of that syllable

	// in frames
	now, floorAt, peakAt, activeAt, onsetAt, swellAt, speechAt int64
}

// Skip passes frames that the sender has left out. DTX omits steady noise as well as silence, so they
// do not lower the noise floor.
func (m *Meter) Skip(frames int) {
	if m.now > 0 {
		m.now += int64(frames)
		m.floorAt += int64(frames)
		m.clearRecent()
	}
}

func (m *Meter) clearRecent() {
	m.rise = rise{}
	for i := range m.recent {
		m.recent[i] = Silence
	}
}

// Add takes the level of the next frame. If onset is not 0, an utterance may have begun that many
// frames ago, including this one.
func (m *Meter) Add(level uint8) (score int64, onset int) {
	if m.now == 0 {
		m.now, m.floors[0], m.peak = phraseFrames, level, Silence
		m.clearRecent()
	}
	m.now++
	previous, floor := m.recent[SyllableFrames-1], int(m.floor(level))
	held := max(level, previous) // the quieter of two frames, so a click does not count
	copy(m.recent[:], m.recent[1:])
	m.recent[SyllableFrames-1] = level
	threshold := min(floor-activeRise, quietLevel)
	if level > previous || int(level) > threshold {
		m.rise = rise{}
	} else if level < previous && m.rise.swells(previous-level) {
		m.swellAt = m.now
	}
	m.separated = m.separated || level >= m.vowel+activeRise
	if held > faintLevel {
		return 0, 0
	}
	if int(held) <= threshold {
		if m.now-m.activeAt > pauseFrames {
			onset = 2
		}
		m.activeAt = m.now
	}
	sustained := slices.Max(m.recent[:])
	switch {
	case m.now-m.swellAt < SyllableFrames && m.active(threshold) >= vowelFrames,
		int(sustained) <= min(floor-plateauRise, quietLevel) && m.holdsLevel(sustained):
		if m.now-m.speechAt > onsetFrames {
			onset = SyllableFrames
		}
		score = m.speech()
	case m.novel(held):
		score, onset = novelScore, 2
	case sustained <= faintLevel:
		score = Steady(sustained)
	}
	if onset == 0 || m.now-m.onsetAt <= onsetFrames {
		return score, 0
	}
	m.onsetAt = m.now
	return score, onset
}

// Steady is the score of audio that is not speech, such as hum or music.
func Steady(level uint8) int64 { return max(loudness(level), faintScore) }

func loudness(level uint8) int64 { return (quietLevel - int64(max(level, fullLevel))) * PerDecibel }

func (m *Meter) floor(level uint8) uint8 {
	if m.now-m.floorAt >= floorFrames {
		m.floors, m.floorAt = [2]uint8{level, m.floors[0]}, m.now
	}
	m.floors[0] = max(m.floors[0], level)
	return max(m.floors[0], m.floors[1])
}

// rise is a run of frames whose level does not fall, as steps in decibels.
type rise struct{ largest, second, rest uint8 }

// swells adds a step. A vowel grows over several frames. A clap, a key or a struck note reaches its
// peak at once, which is two steps if it begins within a frame.
func (r *rise) swells(step uint8) bool {
	r.largest, r.second, r.rest = max(r.largest, step), max(r.second, min(r.largest, step)), r.rest+min(r.second, step)
	return r.rest >= swellRise
}

func (m *Meter) active(threshold int) (frames int) {
	for _, level := range m.recent {
		if int(level) <= threshold {
			frames++
		}
	}
	return frames
}

// holdsLevel is true for a long vowel, and false for an echo, which decays. It also finds speech in
// packets that are too long to show a swell.
func (m *Meter) holdsLevel(quietest uint8) bool {
	early, late := slices.Min(m.recent[:SyllableFrames/2]), slices.Min(m.recent[SyllableFrames/2+1:])
	return late <= early && quietest-min(early, late) <= plateauRange
}

// speech scores a frame of a syllable. A steady noise that sets in counts as one syllable at most,
// until the floor has followed it.
func (m *Meter) speech() int64 {
	if m.now-m.speechAt > phraseFrames {
		m.syllables = 1
	} else if m.separated && m.now-m.speechAt > 1 {
		m.syllables = min(m.syllables+1, phraseSyllables)
	}
	m.speechAt, m.separated, m.vowel = m.now, false, slices.Min(m.recent[:])
	if m.syllables > 1 {
		m.peak = Silence
	}
	return speechScore + loudness(m.vowel) + int64(m.syllables-1)*syllableBonus
}

// novel reports audio that is unlike the track's recent noises. It may be the start of a word, so it
// gets a slot that no speaker needs.
func (m *Meter) novel(level uint8) bool {
	if level > quietLevel || m.syllables > 1 && m.now-m.speechAt <= onsetFrames {
		return false
	}
	peak := int64(m.peak) + (m.now-m.peakAt)/peakDecayFrames
	if int64(level) <= peak {
		m.peak, m.peakAt = level, m.now
	}
	return int64(level) <= peak-novelRise
}
