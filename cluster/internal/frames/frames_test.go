package frames

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"testing"
)

func records(random *rand.Rand, n int) (text []byte) {
	for range n {
		text = fmt.Appendf(text, `{"Room":"room-%d","Connected":true}`, random.IntN(1000))
	}
	return text
}

// A frame yields its text unless an earlier one of its stream was lost.
func TestRandomStreams(t *testing.T) {
	for seed := range uint64(10) {
		var e Encoder
		var d Decoder
		random, intact := rand.New(rand.NewPCG(seed, 0)), true
		for step := range 300 {
			switch dice := random.IntN(100); {
			case dice < 2:
				e, intact = Encoder{}, true
			case dice < 3 && step > 0:
				e.Encode(records(random, 5))
				intact = false
			case dice < 8:
				e.Trim()
				e.Trim()
			}
			text := records(random, random.IntN(1<<random.IntN(12)))
			got, err := d.Decode(e.Encode(text))
			if (err == nil) != intact || intact && !bytes.Equal(got, text) || len(d.history) > 3*window {
				t.Fatalf("seed %d, step %d: %d bytes of %d, error %v", seed, step, len(got), len(text), err)
			}
		}
	}
}

func TestFramesReferToEarlierOnes(t *testing.T) {
	var e Encoder
	text := records(rand.New(rand.NewPCG(1, 0)), 30)
	first := e.Encode(text)
	e.Trim()
	if second := e.Encode(text); 2*len(second) > len(first) {
		t.Errorf("%d bytes, then %d", len(first), len(second))
	}
}

func TestShortTextsKeepTheWindow(t *testing.T) {
	text := records(rand.New(rand.NewPCG(1, 0)), 30)
	for size := range 2 * minCompressed {
		var e Encoder
		first := e.Encode(text)
		e.Encode(bytes.Repeat([]byte("x"), size))

		if second := e.Encode(text); 2*len(second) > len(first) {
			t.Fatalf("after a text of %d bytes, one that took %d takes %d", size, len(first), len(second))
		}
	}
}

func TestInflationIsBounded(t *testing.T) {
	var d Decoder
	for _, size := range []int{maxCompressed, maxCompressed + 1} {
		if text, err := d.Decode(new(Encoder).Encode(make([]byte, size))); len(text) != size {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
	if _, err := d.Decode(binary.AppendUvarint([]byte{kindCompressed, 0}, 1<<60)); err == nil {
		t.Error("a length above the limit is accepted")
	}
}

func FuzzDecode(f *testing.F) {
	var e Encoder
	text := records(rand.New(rand.NewPCG(1, 0)), 5)
	start := e.Encode(text)
	f.Add(start, e.Encode(text))
	f.Add([]byte{kindStored}, start[:20])
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var d Decoder
		for _, frame := range [][]byte{first, second} {
			if got, _ := d.Decode(frame); len(got) > max(len(frame), maxCompressed) {
				t.Fatalf("%d bytes from %d", len(got), len(frame))
			}
		}
		if got, err := d.Decode(start); !bytes.Equal(got, text) {
			t.Fatalf("a new stream fails: %v", err)
		}
	})
}
