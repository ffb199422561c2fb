package component

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/pion/rtp/codecs"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// depacketize takes the payloads of one frame.
func depacketize(t *testing.T, d depacketizer, name string, timestamp byte, marker bool, payloads ...[]byte) (frames []Frame, err error) {
	t.Helper()
	for i, payload := range payloads {
		header := []byte{0x80, 96, 0, byte(i), 0, 0, 0, timestamp, 0, 0, 0, 1}
		if marker && i == len(payloads)-1 {
			header[1] |= 0x80
		}
		p := &rtp.Packet{}
		if p.Set(append(header, payload...)) == nil {
			p.Frame = codec.For(name)(payload)
			err = errors.Join(err, d.push(p, func(f Frame) { frames = append(frames, f) }))
		}
	}
	return frames, err
}

func TestFramesOfEachCodec(t *testing.T) {
	body := bytes.Repeat([]byte{7}, 3000)
	for name, c := range map[string]struct {
		payloader interface{ Payload(uint16, []byte) [][]byte }
		frame     []byte
	}{
		"VP8": {&codecs.VP8Payloader{EnablePictureID: true}, slices.Concat([]byte("\x10\x02\x00\x9d\x01\x2a\x10\x00\x10\x00"), body)},
		"VP9": {&codecs.VP9Payloader{}, slices.Concat([]byte("\x82\x49\x83\x42\x00\x09\xf0\x05\x96"), body)},
		"AV1": {&codecs.AV1Payloader{}, slices.Concat([]byte("\x0a\x0b\x00\x00\x00\x24\xc6\xab\xdf\x3e\xfe\x24\x04\x32\xb8\x17"), body)},
	} {
		d, payloads := newDepacketizer(name), c.payloader.Payload(1200, c.frame)
		if frames, err := depacketize(t, d, name, 1, true, payloads[1:]...); err == nil || len(frames) > 0 {
			t.Errorf("%s without its first packet: %d frames, %v", name, len(frames), err)
		}
		unmarked, _ := depacketize(t, d, name, 2, false, payloads...)
		frames, err := depacketize(t, d, name, 3, true, payloads...)
		if len(unmarked) != 0 || len(frames) != 2 || err != nil {
			t.Fatalf("%s: %d and %d frames, %v", name, len(unmarked), len(frames), err)
		}
		for i, f := range frames {
			if !f.Key || f.Timestamp != uint32(2+i) || !bytes.Equal(f.Data, c.frame) {
				t.Errorf("%s: %d of %d bytes at %d, keyframe: %v", name, len(f.Data), len(c.frame), f.Timestamp, f.Key)
			}
		}
	}
}

func TestSpatialLayersFormASuperframe(t *testing.T) {
	frames, err := depacketize(t, newDepacketizer("VP9"), "VP9", 1, true, []byte("\x2c\x00\x00ab"), []byte("\x28\x03\x00cd"), []byte("\x24\x03\x00e"))
	if want := "abcde\xd9\x02\x00\x00\x00\x03\x00\x00\x00\xd9"; err != nil || len(frames) != 1 || string(frames[0].Data) != want {
		t.Errorf("%v %v", frames, err)
	}
}

func TestEndlessFrameIsRefused(t *testing.T) {
	payloads := slices.Repeat([][]byte{{0x00, 1, 2, 3}}, accessunit.MaxUnitPackets+1)
	payloads[0] = []byte{0x10, 1, 2, 3}
	if frames, err := depacketize(t, newDepacketizer("VP8"), "VP8", 1, true, payloads...); !errors.Is(err, errFrameLimit) || len(frames) > 0 {
		t.Errorf("%d frames, %v", len(frames), err)
	}
}

func FuzzDepacketizer(f *testing.F) {
	f.Add([]byte("\x2c\x00\x00ab|\x28\x03\x00cd|\x18\x0a\x00|\x7c\x85a|\x7c\x45b"))
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, name := range []string{"H264", "H265", "VP8", "VP9", "AV1"} {
			frames, _ := depacketize(t, newDepacketizer(name), name, 1, true, bytes.Split(data, []byte("|"))...)
			for _, f := range frames {
				if len(f.Data)+len(f.NALs) == 0 || slices.ContainsFunc(f.NALs, func(nal []byte) bool { return len(nal) == 0 }) {
					t.Errorf("%s: an empty frame or unit", name)
				}
			}
		}
	})
}
