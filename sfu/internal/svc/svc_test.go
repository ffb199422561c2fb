package svc

import (
	"encoding/hex"
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

func TestToward(t *testing.T) {
	for name, c := range map[string]struct {
		from, target Layer
		frame        rtp.Frame
		want         Layer
	}{
		"down at any frame":           {All(), Layer{}, rtp.Frame{Start: true, Temporal: 2}, Layer{}},
		"not within a frame":          {All(), Layer{}, rtp.Frame{}, All()},
		"not between spatial layers":  {All(), Layer{}, rtp.Frame{Start: true, Spatial: 1}, All()},
		"up at a keyframe":            {Layer{}, All(), rtp.Frame{Start: true, KeyFrame: true}, All()},
		"not up at any frame":         {Layer{}, All(), rtp.Frame{Start: true, Temporal: 1}, Layer{}},
		"one up at a sync frame":      {Layer{}, All(), rtp.Frame{Start: true, Temporal: 1, LayerSync: true}, Layer{0, 1}},
		"not past a missing layer":    {Layer{}, All(), rtp.Frame{Start: true, Temporal: 2, LayerSync: true}, Layer{}},
		"not past the target":         {Layer{0, 1}, Layer{1, 1}, rtp.Frame{Start: true, Temporal: 2, LayerSync: true}, Layer{0, 1}},
		"all up at a switch point":    {Layer{}, All(), rtp.Frame{Start: true, SwitchUp: true}, Layer{0, 2}},
		"not at one that it drops":    {Layer{}, All(), rtp.Frame{Start: true, Temporal: 1, SwitchUp: true}, Layer{}},
		"spatial down, temporal wait": {Layer{2, 0}, Layer{1, 2}, rtp.Frame{Start: true}, Layer{1, 0}},
	} {
		if got := c.from.Toward(c.target, c.frame); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestMeter(t *testing.T) {
	var m Meter
	m.Add(rtp.Frame{}, 1000)
	m.Add(rtp.Frame{Temporal: 1}, 500)
	m.Add(rtp.Frame{Spatial: 7, Temporal: 1}, 2000) // counts as the highest layer
	r := m.Measure(int64(time.Second))
	if r.Top() != (Layer{2, 1}) || r.UpTo(Layer{}) != 8000 || r.UpTo(Layer{1, 2}) != 12_000 || r.UpTo(All()) != 28_000 {
		t.Errorf("%v", r)
	}
	m.Add(rtp.Frame{}, 4000)
	if r = m.Measure(int64(time.Second)); r.Top() != (Layer{}) || r.UpTo(All()) != 20_000 {
		t.Errorf("after a keyframe, and without the other layers: %v", r)
	}
}

// keyFrame is the descriptor of the first packet that Chromium sent in mode L3T3_KEY.
func keyFrame(t testing.TB) []byte {
	b, err := hex.DecodeString("c00001c0081485214eaaaaa8000600004000100002aa80a8000600004000100002a000a800060000400016d549241b552490" +
		"6d54923157e001974ca864330e222396eca8655304224390eca8775300ef008601df010d03bf021b1f80")
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestDescriptors(t *testing.T) {
	var d Descriptors
	var f rtp.Frame
	if err := d.Parse([]byte{0x80 | 9, 0, 1}, 1, &f); err != nil || Of(f) != (Layer{}) || f.KeyFrame {
		t.Errorf("before the keyframe: %+v, %v", f, err)
	}
	if err := d.Parse(keyFrame(t), 1, &f); err != nil || !f.KeyFrame || !f.Start {
		t.Fatalf("the keyframe: %+v, %v", f, err)
	}
	layers, switchPoints := map[Layer]bool{}, 0
	for id := range d.current.count {
		f = rtp.Frame{}
		if err := d.Parse([]byte{0x40 | byte(id), 1, 2}, 1, &f); err != nil || f.Start || !f.End || f.KeyFrame || f.PictureID != 258 {
			t.Errorf("template %d: %+v, %v", id, f, err)
		}
		if layers[Of(f)] = true; f.SwitchUp && f.Spatial == 0 {
			switchPoints++
		}
	}
	if len(layers) != 9 || switchPoints != 2 { // the keyframe, and the other frames of the base layer
		t.Errorf("layers %v, %d switch points", layers, switchPoints)
	}
	before := d
	for _, size := range []int{0, 2, 4, 8, 20} {
		if err := d.Parse(keyFrame(t)[:size], 1, &f); !errors.Is(err, ErrMalformed) || d != before {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

// FuzzDescriptors: no descriptor breaks the parser, and a malformed one changes nothing.
func FuzzDescriptors(f *testing.F) {
	f.Add(keyFrame(f), []byte{0xc3, 0, 9})
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var d Descriptors
		for _, b := range [][]byte{first, second} {
			var frame rtp.Frame
			before := d
			if d.Parse(b, 1, &frame) != nil {
				if d != before || frame != (rtp.Frame{}) {
					t.Fatalf("% x changed the state", b)
				}
				continue
			}
			var editor Editor
			edit := editor.Follow(b, 1, Edit{Templates: 60, Announce: true}, Layer{})
			edit.Targets = d.current.targets
			if edited := edit.Append(nil, b, 1, Layer{}); new(Descriptors).Parse(edited, 1, new(rtp.Frame)) != nil {
				t.Fatalf("% x became % x", b, edited)
			}
			if frame.Spatial > maxSpatial || frame.Temporal > maxTemporal || frame.KeyFrame && !frame.Start {
				t.Fatalf("% x: %+v", b, frame)
			}
		}
	})
}
