// Package agentlab has what tests of agents need: tones, a listener that recognizes them, an agent,
// and Fishjam's Node SDK.
package agentlab

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// Limit is for what takes a second or so on a quiet machine.
const Limit = 40 * time.Second

// Tone is PCM. Its pitch is a multiple of 100 Hz, so that it can be repeated every 20 ms; 0 is silence.
func Tone(pitch, rate int, d time.Duration) (pcm []byte) {
	for i := range int(d * time.Duration(rate) / time.Second) {
		pcm = binary.LittleEndian.AppendUint16(pcm, uint16(int16(8000*math.Sin(2*math.Pi*float64(i*pitch)/float64(rate)))))
	}
	return pcm
}

// Samples decodes PCM.
func Samples(pcm []byte) (samples []float32) {
	for pair := range slices.Chunk(pcm, 2) {
		samples = append(samples, float32(int16(binary.LittleEndian.Uint16(pair)))/32768)
	}
	return samples
}

// Pitch is that of a frame of a Tone, 0 for silence, and -1 for anything else.
func Pitch(samples []float32, rate int) int {
	var energy float64
	crossings := 0
	for i, v := range samples {
		if energy += float64(v * v); i > 0 && (v < 0) != (samples[i-1] < 0) {
			crossings++
		}
	}
	n := float64(len(samples))
	if energy <= n*0.05*0.05 {
		return 0
	}
	pitch := int(math.Round(float64(crossings*rate)/2/n/100)) * 100
	var re, im float64
	for i, v := range samples {
		sin, cos := math.Sincos(2 * math.Pi * float64(i*pitch) / float64(rate))
		re, im = re+float64(v)*cos, im+float64(v)*sin
	}
	if 2*(re*re+im*im)/n < 0.9*energy {
		return -1
	}
	return pitch
}

// Packets are a Tone as Opus.
func Packets(t testing.TB, pitch int, d time.Duration) [][]byte {
	t.Helper()
	return Encode(t, Tone(pitch, sound.Rate, d))
}

// Encode turns PCM at 48 kHz into Opus.
func Encode(t testing.TB, pcm []byte) (packets [][]byte) {
	t.Helper()
	encoder, err := sound.NewLiveEncoder(sound.Rate)
	if err != nil {
		t.Fatal(err)
	}
	for frame := range slices.Chunk(Samples(pcm), sound.Rate/50) {
		packet, err := encoder.Encode(frame)
		if err != nil {
			t.Fatal(err)
		}
		packets = append(packets, slices.Clone(packet))
	}
	return packets
}

// Microphone is a source that sends a Tone.
func Microphone(t testing.TB, id string, pitch int) *sfupeer.Source {
	t.Helper()
	packets := Packets(t, pitch, time.Second)[10:] // without the onset
	return &sfupeer.Source{ID: id, Kind: "audio", Codec: "opus", Payload: func(frame int) []byte { return packets[frame%len(packets)] }}
}

// Listener records the Pitch of each frame, by its source. The zero value is ready.
type Listener struct {
	mu      sync.Mutex
	pitches map[string][]int
}

// Add takes a frame.
func (l *Listener) Add(source string, samples []float32, rate int) {
	pitch := Pitch(samples, rate)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pitches == nil {
		l.pitches = map[string][]int{}
	}
	l.pitches[source] = append(l.pitches[source], pitch)
}

// Take is an sfupeer.Options.Take that decodes the track.
func (l *Listener) Take(id string, track *webrtc.TrackRemote) {
	const rate = 16000
	decoder, err := sound.NewMonoDecoder(rate)
	for err == nil {
		p, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		if pcm, err := decoder.Decode(p.Payload); err == nil {
			l.Add(id, pcm, rate)
		}
	}
}

// Count is how many frames of a source had a pitch. "" is all sources.
func (l *Listener) Count(source string, pitch int) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, pitches := range l.pitches {
		for _, p := range pitches {
			if p == pitch && (source == "" || source == id) {
				n++
			}
		}
	}
	return n
}

// Hears waits for half a second more of a pitch.
func (l *Listener) Hears(t testing.TB, source string, pitch int) {
	t.Helper()
	before := l.Count(source, pitch)
	testkit.Within(t, Limit, "the tone is decoded", func() bool { return l.Count(source, pitch) >= before+25 })
}

// Loud is how many frames of a source were not silent.
func (l *Listener) Loud(source string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(l.pitches[source]), func(pitch int) bool { return pitch == 0 }))
}
