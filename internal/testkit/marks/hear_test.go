package marks

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// TestBeepAfterSilenceInMix begins a beep at several positions within a frame of the mix.
func TestBeepAfterSilenceInMix(t *testing.T) {
	const beep = 14
	tone := decodeBeep(t, beep)

	for offset := 0; offset < frameSamples; offset += frameSamples / 8 {
		encoder, err := sound.NewMixEncoder(true, 0)
		if err != nil {
			t.Fatal(err)
		}
		e := testEar(t)

		pcm := slices.Concat(make([]int16, 15*frameSamples+offset), tone, make([]int16, 5*frameSamples-offset))
		for frame := range slices.Chunk(pcm, frameSamples) {
			var stereo []byte
			for _, s := range frame {
				stereo = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(stereo, uint16(s)), uint16(s))
			}
			if err := encoder.Encode(stereo, func(unit []byte, _ int) error { return e.addOpus(slices.Clone(unit)) }); err != nil {
				t.Fatal(err)
			}
		}

		want := Beep(hertz(beep), time.Time{}.Add(300*time.Millisecond))
		if found := Hear(e.pcm, time.Time{}); len(found) != 1 || !found[0].Matches(want) {
			t.Errorf("offset %d: found %v, want only %v", offset, found, want)
		}
	}
}

func testEar(t *testing.T) *ear {
	t.Helper()
	e, err := newEar()
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func decodeBeep(t *testing.T, beep int) (pcm []int16) {
	t.Helper()
	e := testEar(t)
	for _, packet := range beeps()[beep] {
		n, err := e.opus.DecodeInt16(packet, e.buffer)
		if err != nil {
			t.Fatal(err)
		}
		pcm = append(pcm, e.buffer[:n]...)
	}
	return pcm
}
