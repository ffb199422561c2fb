// Package sounds makes the audio of a meeting for tests: speech from espeak-ng, and seeded noises.
package sounds

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
)

// Rate is the sample rate of a Clip.
const Rate = 16000

const frame = Rate / 50

// Talk takes about nine seconds to say.
const Talk = "Good morning, everyone. It is time to look at the figures. Sales rose in spring, but costs did too. So what should we do next?"

// Clip is mono audio.
type Clip []float32

// Speech says a text in a voice of espeak-ng, at a mean level in -dBov.
func Speech(t testing.TB, voice, text string, level float64) (s Clip) {
	t.Helper()
	testkit.NeedTools(t, "espeak-ng")
	const header, rateAt = 44, 24
	wav, err := exec.CommandContext(t.Context(), "espeak-ng", "--stdout", "-v", voice, text).Output()
	if err != nil || len(wav) <= header {
		t.Fatalf("espeak-ng: %v", err)
	}
	rate, pcm := int(binary.LittleEndian.Uint32(wav[rateAt:])), wav[header:]
	for i := range len(pcm) / 2 * Rate / rate / frame * frame {
		s = append(s, float32(int16(binary.LittleEndian.Uint16(pcm[2*(i*rate/Rate):]))))
	}
	gain := float32(amplitude(level) / s.rms())
	for i := range s {
		s[i] *= gain
	}
	return s
}

func amplitude(level float64) float64 { return math.Pow(10, -level/20) }

func (s Clip) rms() (sum float64) {
	for _, v := range s {
		sum += float64(v * v)
	}
	return math.Sqrt(sum / float64(len(s)))
}

// Noises lists the kinds that Noise makes.
func Noises() []string { return []string{"hum", "typing", "taps", "applause", "music"} }

// Noise is seven seconds of a noise, to be repeated.
func Noise(kind string, seed uint64) Clip {
	// Times are in seconds, and decay is in decibels per second. Without a pitch, the noise is white.
	n := map[string]struct{ level, period, jitter, hold, decay, pitch float64 }{
		"hum":      {level: 40, period: 7, hold: 7, pitch: 100},
		"typing":   {level: 20, period: 0.08, jitter: 0.2, hold: 0.01, decay: 400},
		"taps":     {level: 25, period: 1.4, hold: 0.08, decay: 2000},
		"applause": {level: 10, period: 0.18, jitter: 0.1, hold: 0.01, decay: 120},
		"music":    {level: 18, period: 0.25, jitter: 0.3, hold: 0.02, decay: 30, pitch: 220},
	}[kind]
	r, s := rand.New(rand.NewPCG(seed, 1)), make(Clip, 7*Rate)
	decay, inaudible, start := amplitude(n.decay/Rate), amplitude(70), r.Float64()*n.period
	for at := 0.0; at < 7; at += n.period + r.Float64()*n.jitter {
		gain, step := amplitude(n.level+4*r.Float64()), 2*math.Pi*n.pitch*float64(4+r.IntN(5))/4/Rate
		for i := 0; i < len(s) && gain > inaudible; i++ {
			v := r.NormFloat64()
			if n.pitch > 0 {
				v = math.Sqrt2 * math.Sin(step*float64(i))
			}
			if s[(int((start+at)*Rate)+i)%len(s)] += float32(gain * v); float64(i) > n.hold*Rate {
				gain *= decay
			}
		}
	}
	return s
}

// Levels has the audio level of each 20 ms.
func (s Clip) Levels() (levels []uint8) {
	for f := range slices.Chunk(s, frame) {
		levels = append(levels, uint8(min(max(math.Round(-20*math.Log10(f.rms())), 0), 127)))
	}
	return levels
}

// Opus has a packet for each 20 ms.
func (s Clip) Opus(t testing.TB) (packets [][]byte) {
	t.Helper()
	encoder, err := sound.NewLiveEncoder(Rate)
	if err != nil {
		t.Fatal(err)
	}
	for f := range slices.Chunk(s, frame) {
		packet, err := encoder.Encode(f)
		if err != nil {
			t.Fatal(err)
		}
		packets = append(packets, slices.Clone(packet))
	}
	return packets
}

// OpusWithFEC is Opus from libopus in the speech mode, as browsers send it. Each packet repeats the previous one at a lower quality.
func (s Clip) OpusWithFEC(t testing.TB) [][]byte {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	const packetSize = 48_000 / 8 / 50                              // the constant bitrate needs no framing
	pcm, _ := binary.Append(nil, binary.LittleEndian, []float32(s)) // of a fixed size
	encoder := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields(
		"-v error -f f32le -ar 16000 -i - -map 0 -c:a libopus -application voip -b:a 48000 -vbr off -fec 1 -packet_loss 20 -f data -")...)
	encoder.Stdin = bytes.NewReader(pcm)
	packets, err := encoder.Output()
	if err != nil || len(packets) < len(s)/frame*packetSize {
		t.Fatalf("ffmpeg has written %d bytes: %v", len(packets), err)
	}
	return slices.Collect(slices.Chunk(packets, packetSize))[:len(s)/frame]
}
