package mp4

import (
	"bytes"
	"time"
)

// heldAudio is audio from before the first keyframe.
type heldAudio struct {
	unit    []byte
	frames  int
	sampled int64
}

const (
	// maxHeld bounds held audio whose timestamps do not advance: 20 s of 2.5 ms packets.
	maxHeld = 8000
	// leadStep is the unit of the lead, and the interval at which the first keyframe is repeated
	// during it. It is a whole number of frames at the usual rates: ffmpeg rounds timestamps to
	// the frame rate, and would give two frames the same one.
	leadStep = 200 * time.Millisecond
	// minLead is the lead below which audio is not worth a step.
	minLead = 40 * time.Millisecond
)

// Begun reports whether the Sink has received its first init segment.
func (m *Muxer) Begun() bool { return m.begun }

// hold keeps the last m.Lead of audio.
func (m *Muxer) hold(unit []byte, frames int, sampled int64) {
	m.held = append(m.held, heldAudio{bytes.Clone(unit), frames, sampled})
	m.trimHeld(sampled)
}

func (m *Muxer) trimHeld(now int64) {
	for len(m.held) > maxHeld || len(m.held) > 0 && now-m.held[0].sampled >= int64(m.Lead) {
		m.held = m.held[1:]
	}
}

// begin starts the stream with the held audio, up to the first keyframe.
func (m *Muxer) begin(h *Header, keyFrame [][]byte, sampled int64) error {
	m.trimHeld(sampled)
	m.begun, m.zero = true, sampled
	if len(m.held) > 0 && m.held[0].sampled < sampled {
		lead := min(time.Duration(sampled-m.held[0].sampled), m.Lead)
		m.zero -= int64((lead + leadStep - minLead).Truncate(leadStep))
	}
	m.open(0, h)
	m.least += videoTicks(sampled - m.zero) // repeated frames do not count
	held := m.held
	m.held = nil
	for at := m.zero; at < sampled || len(held) > 0; {
		if at < sampled && (len(held) == 0 || at <= held[0].sampled) {
			if _, err := m.addFrame(keyFrame, true, nil, at); err != nil {
				return err
			}
			at += int64(leadStep)
			continue
		}
		if err := m.AddSound(held[0].unit, held[0].frames, held[0].sampled); err != nil {
			return err
		}
		held = held[1:]
	}
	return nil
}
