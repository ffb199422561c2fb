package ingest

import (
	"bytes"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// readH264 notes what a NAL unit says about its frame.
func (f *Frame) readH264(nal []byte) {
	switch h264.NALUType(nal[0] & 0x1f) {
	case h264.NALUTypeSPS, h264.NALUTypePPS:
		f.sets = append(f.sets, nal)
	case h264.NALUTypeIDR:
		f.key, f.entry = true, true
	case h264.NALUTypeSEI:
		f.entry = f.entry || hasRecoveryPoint(nal)
	case h264.NALUTypeNonIDR:
		slice := accessunit.ParseSlice(nal)
		f.bSlices = f.bSlices || slice.Bidirectional
		f.entry = f.entry || slice.Intra && slice.First
	}
}

// hasRecoveryPoint looks through the messages of an SEI (H.264 §7.3.2.3).
func hasRecoveryPoint(nal []byte) bool {
	const recoveryPoint = 6
	data := h264.EmulationPreventionRemove(nal[1:])
	number := func() (n int) {
		for more := true; more && len(data) > 0; data = data[1:] {
			n, more = n+int(data[0]), data[0] == 0xff
		}
		return n
	}
	for len(data) > 2 {
		if number() == recoveryPoint {
			return true
		}
		size := number()
		data = data[min(size, len(data)):]
	}
	return false
}

// obstacle is why browsers cannot play a stream as it is.
type obstacle struct{ what, remedy string }

var (
	bFrames     = obstacle{"H.264 with B-frames", "turn off B-frames in the {device}, or choose its Baseline profile"}
	pixelFormat = obstacle{"H.264 with 4:2:2, 4:4:4 or more than 8 bits", "choose the Baseline, Main or High profile in the {device}"}
	noIDR       = obstacle{"H.264 without IDR keyframes", "turn off intra refresh, open GOP or the smart codec in the {device}"}
)

// maxIDRInterval is how long a stream that has had an IDR frame may offer only other entry points.
const maxIDRInterval = 30 * time.Second

// h264Traits finds the obstacle of an H264 stream. A profile that allows one does not count.
type h264Traits struct {
	sps        []byte
	format     accessunit.SPSFormat
	reordered  bool
	idr        time.Time // of the latest IDR frame
	idrOverdue bool
}

// observe returns the zero obstacle if the stream can be passed through.
func (t *h264Traits) observe(f Frame, now time.Time) obstacle {
	for _, set := range f.sets {
		if h264.NALUType(set[0]&0x1f) != h264.NALUTypeSPS || bytes.Equal(set, t.sps) {
			continue
		}
		t.sps = bytes.Clone(set)
		if format, ok := accessunit.ParseSPSFormat(set); ok {
			t.format = format
		}
	}
	t.reordered = (t.reordered || f.bSlices) && !t.format.InOrder
	if f.key {
		t.idr, t.idrOverdue = now, false
	} else if f.entry && now.Sub(t.idr) > maxIDRInterval {
		t.idrOverdue = true
	}
	switch {
	case t.reordered:
		return bFrames
	case t.format.WideChroma, t.format.BitDepth > 8:
		return pixelFormat
	case t.idrOverdue:
		return noIDR
	}
	return obstacle{}
}
