package forward

import (
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	// audibleLevel is the quietest audio level that competes for a slot, in -dBov.
	audibleLevel = 55
	// decayPerDecibel is how long a track stays audible for each decibel above that.
	decayPerDecibel = int64(50 * time.Millisecond)
	// assumedLevel is that of a track without audio levels, such as a file's. A speaker displaces it.
	assumedLevel = 45
	// silentPayload is the most bytes of an Opus packet of digital silence, at a variable bitrate.
	silentPayload = 12
	silentLevel   = 127
	// speechLevel is that of a track of which only voice activity is known, while it speaks.
	speechLevel = 25

	// An onset is a rise by onsetRise decibels. Further rises within onsetHold belong to it.
	onsetRise = 10
	onsetHold = int64(300 * time.Millisecond)
	// A slot begins leadPackets before an onset that is younger than onsetLife: a syllable starts
	// softly, and the decoder needs a few frames to forget the slot's previous source.
	leadPackets = 5
	onsetLife   = int64(700 * time.Millisecond)

	longestOpusPacket = 120 * 48 // ticks
)

// loudness ranks an audio track among the speakers of its room.
//
// The level decays at the same rate for all tracks, so the time until which a track is audible
// orders them, and nothing needs to be updated while they are silent.
type loudness struct {
	measured atomic.Bool   // until is kept up to date, which nodes of release 1528153 do not do
	until    atomic.Int64  // monotonic nanoseconds
	onset    atomic.Uint64 // extended number of the packet that leads into the newest onset
	onsetAt  atomic.Int64
	speakers atomic.Pointer[Speakers] // nil: the room has no pools

	// of the publisher's goroutine
	reported  bool   // the publisher sends audio levels
	previous  int64  // how long the last packet alone was audible
	timestamp uint32 // of that packet
	resumed   uint64 // the first packet after the last pause of DTX
}

func audibleFor(level uint8) int64 { return max(audibleLevel-int64(level), 0) * decayPerDecibel }

// take notes the audio level that a packet's publisher reports.
func (l *loudness) take(level uint8, p *rtp.Packet) {
	l.reported = true
	l.note(level, p)
}

// estimate ranks a local track without audio levels by whether its packets are silent.
func (l *loudness) estimate(batch []*rtp.Packet) {
	if l.reported {
		return
	}
	for _, p := range batch {
		if len(p.Payload()) > silentPayload {
			l.note(assumedLevel, p)
		} else {
			l.note(silentLevel, p)
		}
	}
}

// note counts the quieter of two packets, so a click does not count.
func (l *loudness) note(level uint8, p *rtp.Packet) {
	now := p.Arrival
	if p.Timestamp-l.timestamp > longestOpusPacket {
		l.resumed = p.Extended
	}
	l.timestamp = p.Timestamp
	if !l.measured.Load() {
		l.measured.Store(true)
	}
	span := min(audibleFor(level), l.previous)
	l.previous = audibleFor(level)
	before := l.until.Load()
	if span == 0 || now+span <= before {
		return
	}
	if (before < now || now+span-before >= onsetRise*decayPerDecibel) && now-l.onsetAt.Load() > onsetHold {
		l.onset.Store(max(p.Extended-leadPackets, l.resumed))
		l.onsetAt.Store(now)
	}
	l.until.Store(now + span)
	l.changed()
}

func (l *loudness) changed() {
	if s := l.speakers.Load(); s != nil {
		s.rankSoon()
	}
}

// AudibleUntil is the track's rank. It is not after now for a silent track.
func AudibleUntil(t *Track, now int64) int64 {
	speech, _ := t.Speech()
	switch {
	case t.MutedBy() != "":
		return 0
	case t.loudness.measured.Load():
		return t.loudness.until.Load()
	case speech:
		return now + audibleFor(speechLevel)
	case !t.shadow || t.variants[0].Measured() == 0:
		return 0
	}
	// A node of release 1528153 sends only voice activity, which misses quiet speakers.
	return now + audibleFor(assumedLevel)
}

// lead is the packet with which a slot should begin, or 0 if there is no recent onset after since.
func (l *loudness) lead(since, now int64) uint64 {
	if at := l.onsetAt.Load(); at <= since || now-at > onsetLife {
		return 0
	}
	return l.onset.Load()
}

// loudnessFacts carry a loudness to another node. Times are relative to when they are sent.
type loudnessFacts struct {
	Audible  int64  `json:",omitzero"`
	Onset    uint64 `json:",omitzero"`
	OnsetAge int64  `json:",omitzero"`
}

// facts are nil for a track without audio levels.
func (l *loudness) facts(now int64) *loudnessFacts {
	if !l.measured.Load() {
		return nil
	}
	f := &loudnessFacts{Audible: max(l.until.Load()-now, 0)}
	if age := now - l.onsetAt.Load(); f.Audible > 0 && age <= onsetLife {
		f.Onset, f.OnsetAge = l.onset.Load(), age
	}
	return f
}

func (l *loudness) takeFacts(f *loudnessFacts, now int64) {
	if f == nil {
		l.changed() // its packets may have begun
		return
	}
	l.measured.Store(true)
	if f.Onset != 0 {
		l.onset.Store(f.Onset)
		l.onsetAt.Store(now - f.OnsetAge)
	}
	if f.Audible > 0 {
		l.until.Store(now + min(f.Audible, audibleFor(0)))
		l.changed()
	}
}

// outdates reports whether a node that knows an earlier value of until should get the current one.
func (l *loudness) outdates(told, now int64) bool {
	until := l.until.Load()
	return until > now && (told <= now || until-told > DisplaceMargin)
}
