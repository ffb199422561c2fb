package sound

// Mixer sums up the audio of several tracks. Each is added at its place in time, up to a second
// ahead of the reader, which gets one frame (a sample of each channel) after the other.
// One goroutine at a time uses it.
type Mixer struct {
	ring        []float32
	rate, count int
	at          int64   // frame that is read next
	gain        float32 // of the limiter, 1: as it came
}

// NewMixer makes one for stereo at Rate that begins with a frame.
func NewMixer(at int64) *Mixer { return newMixer(at, Rate, channels) }

// NewMonoMixer makes one for one channel.
func NewMonoMixer(at int64, rate int) *Mixer { return newMixer(at, rate, 1) }

func newMixer(at int64, rate, count int) *Mixer {
	return &Mixer{ring: make([]float32, rate*count), rate: rate, count: count, at: at, gain: 1}
}

// Rate is the number of frames in a second.
func (m *Mixer) Rate() int { return m.rate }

// Position is the frame that is read next.
func (m *Mixer) Position() int64 { return m.at }

// from is the ring from a frame to its end.
func (m *Mixer) from(at int64) []float32 {
	rate := int64(m.rate)
	return m.ring[int((at%rate+rate)%rate)*m.count:]
}

// Add sums samples up from a frame on. Those before Position, or a second after it, are lost.
func (m *Mixer) Add(at int64, pcm []float32) {
	count := int64(m.count)
	end := min(at+int64(len(pcm))/count, m.at+int64(m.rate))
	for next := max(at, m.at); next < end; {
		sums, samples := m.from(next), pcm[(next-at)*count:(end-at)*count]
		samples = samples[:min(len(samples), len(sums))]
		for i, v := range samples {
			sums[i] += v
		}
		next += int64(len(samples)) / count
	}
}

// Take fills pcm with the next frames, as they were added.
func (m *Mixer) Take(pcm []float32) {
	for len(pcm) >= m.count {
		sums := m.from(m.at)
		n := copy(pcm, sums)
		clear(sums[:n])
		pcm, m.at = pcm[n:], m.at+int64(n/m.count)
	}
}

// Read fills pcm with the next frames, as 16-bit little-endian samples. Where many speak
// at once it lowers the volume instead of clipping.
func (m *Mixer) Read(pcm []byte) {
	recovery := 1 / float32(m.rate) // back within a second
	var sums []float32
	for ; len(pcm) >= 2*m.count; pcm, sums, m.at = pcm[2*m.count:], sums[m.count:], m.at+1 {
		if len(sums) == 0 {
			sums = m.from(m.at)
		}
		frame := sums[:m.count]
		loudest := max(frame[0], -frame[0], frame[m.count-1], -frame[m.count-1])
		m.gain = min(1, m.gain+recovery)
		if loudest*m.gain > 1 {
			m.gain = 1 / loudest
		}
		for c, v := range frame {
			sample := int16(v * m.gain * 32767)
			pcm[2*c], pcm[2*c+1], frame[c] = byte(sample), byte(sample>>8), 0
		}
	}
}

// Skip continues with a later frame.
func (m *Mixer) Skip(at int64) {
	if at > m.at {
		clear(m.ring)
		m.at = at
	}
}
