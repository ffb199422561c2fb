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
	// repeatEvery is the interval at which the first keyframe is repeated during the lead. It is
	// the length of a part, so that players find video in each.
	repeatEvery = 500 * time.Millisecond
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
	if len(m.held) > 0 {
		m.zero = min(sampled, m.held[0].sampled)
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
			at += int64(repeatEvery)
			continue
		}
		if err := m.AddSound(held[0].unit, held[0].frames, held[0].sampled); err != nil {
			return err
		}
		held = held[1:]
	}
	return nil
}
