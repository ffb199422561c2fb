package sound

import "sync"

// MixerFrames is how far ahead of the reader audio can be added: three seconds.
const MixerFrames = 3 * Rate

// Mixer sums up the sound of several tracks. Each writes where its sound belongs in time;
// whoever reads gets one frame (a sample of each channel) after the other.
type Mixer struct {
	mu   sync.Mutex
	ring [MixerFrames * channels]float32
	at   int64   // frame that is read next
	gain float32 // of the limiter, 1: as it came
}

// NewMixer begins with a frame.
func NewMixer(at int64) *Mixer { return &Mixer{at: at, gain: 1} }

// Position is the frame that is read next.
func (m *Mixer) Position() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.at
}

// Add sums samples up from a frame on. Those before Position, or MixerFrames after it, are lost.
func (m *Mixer) Add(at int64, pcm []float32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := 0; i+channels <= len(pcm); i, at = i+channels, at+1 {
		if at < m.at || at >= m.at+MixerFrames {
			continue
		}
		slot := int(at%MixerFrames) * channels
		for c := range channels {
			m.ring[slot+c] += pcm[i+c]
		}
	}
}

// Read fills pcm with the next frames, as 16-bit little-endian samples. Where many speak
// at once it turns the sound down instead of cutting it off.
func (m *Mixer) Read(pcm []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := 0; i+2*channels <= len(pcm); i, m.at = i+2*channels, m.at+1 {
		slot := int(m.at%MixerFrames) * channels
		frame := m.ring[slot : slot+channels]
		loudest := max(frame[0], -frame[0], frame[1], -frame[1])
		m.gain = min(1, m.gain+1.0/Rate) // back within a second
		if loudest*m.gain > 1 {
			m.gain = 1 / loudest
		}
		for c, v := range frame {
			sample := int16(v * m.gain * 32767)
			pcm[i+2*c], pcm[i+2*c+1] = byte(sample), byte(sample>>8)
		}
		clear(frame)
	}
}

// Skip goes on with a later frame.
func (m *Mixer) Skip(at int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if at > m.at {
		clear(m.ring[:])
		m.at = at
	}
}
