//go:build !noaac

package sound

import (
	"encoding/binary"
	"testing"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
)

func FuzzAAC(f *testing.F) {
	e, err := NewStreamEncoder()
	if err != nil {
		f.Fatal(err)
	}
	samples, err := binary.Append(nil, binary.LittleEndian, tone(700, Rate, channels, 3072))
	if err != nil {
		f.Fatal(err)
	}
	var seed []byte
	if err := e.Encode(samples, func(unit []byte, _ int) error { seed = appendPacket(seed, unit); return nil }); err != nil {
		f.Fatal(err)
	}
	f.Add(e.frames.AudioSpecificConfig(), seed)
	f.Add([]byte{0x15, 0x88}, []byte("\x00\x04\x01\x18\x20\x07")) // 8 kHz, mono, silence
	f.Fuzz(func(t *testing.T, config, data []byte) {
		var c mpeg4audio.AudioSpecificConfig
		if c.Unmarshal(config) != nil {
			return
		}
		decode, err := NewAACDecoder(&c)
		if err != nil {
			return
		}
		for unit := range packets(data) {
			if pcm, _ := decode(unit); len(pcm) > 2048*channels {
				t.Fatalf("%d samples in a frame", len(pcm))
			}
		}
	})
}
