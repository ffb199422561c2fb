package mp4

import "time"

// heldAudio is audio from before the first keyframe.
type heldAudio struct {
	unit    []byte
	frames  int
	sampled int64
}

const (
	// maxHeld bounds held audio whose timestamps do not advance: 20 s of 2.5 ms packets.
	maxHeld = 8000
	// leadStep is the unit of the lead. It is a whole number of frames at the usual rates: ffmpeg
	// rounds timestamps to the frame rate, and would give two frames the same one.
	leadStep = 200 * time.Millisecond
	// minLead is the lead below which audio is not worth a step.
	minLead = 40 * time.Millisecond
)

// begin starts the stream with the held audio.
func (s *Segmenter) begin(first frame, sampled int64) {
	s.trimHeld(sampled)
	s.begun, s.zero = true, sampled
	if len(s.held) > 0 && s.held[0].sampled < sampled {
		s.zero -= int64((time.Duration(sampled-s.held[0].sampled) + leadStep - minLead).Truncate(leadStep))
	}
	s.frames = append(s.frames, first)
	if first.header = nil; s.zero < sampled {
		s.queue(first, toTicks(sampled-s.zero))
	}
	for _, a := range s.held {
		s.queueAudio(a.unit, a.frames, a.sampled)
	}
	s.held = nil
}

// trimHeld keeps s.Lead of audio.
func (s *Segmenter) trimHeld(now int64) {
	for len(s.held) > maxHeld || len(s.held) > 0 && now-s.held[0].sampled >= int64(s.Lead) {
		s.held = s.held[1:]
	}
}
