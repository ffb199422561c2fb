package red

import (
	"bytes"
	"errors"
	"reflect"
	"testing"
	"time"
)

// The layout of RFC 2198 §3: F, payload type, a 14-bit offset and a 10-bit length.
var sample = []byte{0xef, 0x1e, 0x00, 0x02, 0xef, 0x0f, 0x00, 0x01, 0x6f, 'a', 'a', 'b', 'c', 'c', 'c'}

func TestParseAndAppend(t *testing.T) {
	var p Payload
	if err := p.Parse(sample); err != nil {
		t.Fatal(err)
	}
	want := []Block{{111, 1920, []byte("aa")}, {111, 960, []byte("b")}}
	if !reflect.DeepEqual(p.Redundant(), want) || !reflect.DeepEqual(p.Primary, Block{111, 0, []byte("ccc")}) {
		t.Errorf("%+v, %+v", p.Redundant(), p.Primary)
	}
	if got := Append(nil, want, p.Primary); !bytes.Equal(got, sample) || Size(want, p.Primary) != len(sample) {
		t.Errorf("% x", got)
	}
}

func TestMalformed(t *testing.T) {
	for size := range 12 { // from there on, only the primary block gets shorter
		var p Payload
		if err := p.Parse(sample[:size]); !errors.Is(err, ErrMalformed) || len(p.Redundant()) > 0 {
			t.Errorf("%d bytes: %v, %v", size, err, p.Redundant())
		}
	}
}

func TestManyBlocksKeepTheNewest(t *testing.T) {
	var blocks []Block
	for i := range 20 {
		blocks = append(blocks, Block{111, uint32(20 - i), []byte{byte(i)}})
	}
	var p Payload
	if err := p.Parse(Append(nil, blocks, Block{111, 0, []byte{99}})); err != nil || !reflect.DeepEqual(p.Redundant(), blocks[20-MaxBlocks:]) {
		t.Errorf("%v, %v", err, p.Redundant())
	}
}

func TestFits(t *testing.T) {
	for name, c := range map[string]struct {
		offset       uint32
		length, size int
		fits         bool
	}{
		"usual": {960, 80, 81, true}, "after DTX": {19200, 80, 81, false}, "same timestamp": {0, 80, 81, false},
		"too long": {960, 1024, 1, false}, "above the MTU": {960, 600, 601, false}, "padding": {960, 0, 81, false},
	} {
		if got := Fits(Block{111, c.offset, make([]byte, c.length)}, c.size); got != c.fits {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestDistance(t *testing.T) {
	for loss, want := range map[float64]int{0: 0, 0.002: 0, 0.01: 1, 0.05: 2, 0.2: 3, 1: MaxDistance} {
		if got := Distance(loss); got != want {
			t.Errorf("loss %v: distance %d, want %d", loss, got, want)
		}
	}
}

func TestSwitch(t *testing.T) {
	var s Switch
	now, changes := int64(time.Hour), 0
	// run simulates 200 packets a second, of which every nth is lost.
	run := func(d time.Duration, nth int) (on bool) {
		for i := range int(d / (5 * time.Millisecond)) {
			lost, changed := 0, false
			if nth > 0 && i%nth == 0 {
				lost = 1
			}
			now += int64(5 * time.Millisecond)
			if on, changed = s.Update(lost, 1-lost, now); changed {
				changes++
			}
		}
		return on
	}
	for _, step := range []struct {
		what string
		time time.Duration
		nth  int
		on   bool
	}{
		{"the start of a call", 3 * time.Second, 0, true}, {"a clean uplink", 2 * time.Second, 0, false},
		{"0.2 % loss", time.Minute, 500, false}, {"5 % loss", 500 * time.Millisecond, 20, true},
		{"a short clean period", 15 * time.Second, 0, true}, {"a long one", 6 * time.Second, 0, false},
	} {
		if on := run(step.time, step.nth); on != step.on {
			t.Errorf("%s: RED is %v", step.what, on)
		}
	}
	if changes != 3 {
		t.Errorf("%d changes", changes)
	}
}

// FuzzParse: a payload is refused, or is written again byte for byte.
func FuzzParse(f *testing.F) {
	f.Add(sample)
	f.Add([]byte{0x6f})
	f.Fuzz(func(t *testing.T, b []byte) {
		var p Payload
		if p.Parse(b) != nil || len(p.Redundant()) == MaxBlocks {
			return
		}
		if got := Append(nil, p.Redundant(), p.Primary); !bytes.Equal(got, b) {
			t.Fatalf("% x became % x", b, got)
		}
	})
}
