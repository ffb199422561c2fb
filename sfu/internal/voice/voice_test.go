package voice

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sounds"
)

func TestNoisesAreNotFluent(t *testing.T) {
	for _, kind := range sounds.Noises() {
		for seed := range uint64(5) {
			var m Meter
			for i, level := range slices.Repeat(sounds.Noise(kind, seed).Levels(), 2) {
				if score, _ := m.Add(level); score >= Fluent {
					t.Errorf("%s %d is speech at frame %d", kind, seed, i)
					break
				}
			}
		}
	}
}

func TestSpeechIsFluentAboveNoise(t *testing.T) {
	for _, voice := range []string{"en", "en-us+f3", "de", "es+f2", "fr+m3"} {
		speech := sounds.Speech(t, voice, sounds.Talk, 24).Levels()
		for _, floor := range []uint8{Silence, 55, 40} {
			var m Meter
			m.Add(floor)
			at := slices.IndexFunc(speech, func(level uint8) bool {
				score, _ := m.Add(min(level, floor))
				return score >= Fluent
			})
			if at < 0 || at > 125 {
				t.Errorf("%s above -%d dBov is fluent from frame %d", voice, floor, at)
			}
		}
	}
}

func FuzzDecoder(f *testing.F) {
	f.Add([]byte{0xf8, 0xff, 0xfe}, []byte{0x0b, 0xff})
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var d Decoder
		for _, packet := range [][]byte{first, second} {
			if level, _ := d.Level(packet); level > Silence {
				t.Errorf("level %d", level)
			}
		}
	})
}

func BenchmarkMeter(b *testing.B) {
	var m Meter
	levels := sounds.Speech(b, "en", sounds.Talk, 24).Levels()
	for i := 0; b.Loop(); i++ {
		m.Add(levels[i%len(levels)])
	}
}

func BenchmarkDecoder(b *testing.B) {
	var d Decoder
	packets := sounds.Speech(b, "en", sounds.Talk, 24).Opus(b)
	for i := 0; b.Loop(); i++ {
		d.Level(packets[i%len(packets)])
	}
}
