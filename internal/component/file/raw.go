package file

import (
	"bytes"
	"errors"
	"io"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
)

const (
	// defaultRate is Fishjam's frame rate for a stream that declares none.
	defaultRate = 30
	// maxDeclaredRate is the most that is believed of an SPS. Encoders with variable frame rate
	// write their time base there, such as 1,000 or 90,000.
	maxDeclaredRate = 240
)

// openRaw recognizes H.264 and H.265 in the format of Annex B, or returns nil.
func openRaw(head []byte) *container {
	nals := bytes.Split(head, startCode)
	if len(nals) < 2 {
		return nil
	}
	for _, nal := range nals[1:] {
		var avc h264.SPS
		var hevc h265.SPS
		switch {
		case len(nal) < 2:
		case nal[0] == 0x42 && nal[1] == 1 && hevc.Unmarshal(nal) == nil:
			return rawContainer("hevc", codecH265, hevc.FPS())
		case nal[0]&0x9f == byte(h264.NALUTypeSPS) && avc.Unmarshal(nal) == nil:
			return rawContainer("h264", codecH264, avc.FPS())
		}
	}
	// Without a readable SPS, only a NAL unit at the very start is evidence.
	first := nals[1]
	switch {
	case len(bytes.TrimLeft(nals[0], "\x00")) > 0 || len(first) < 2:
		return nil
	case first[0] == 0x40 && first[1] == 1: // a video parameter set
		return rawContainer("hevc", codecH265, 0)
	case first[0]&0x9f >= 1 && first[0]&0x9f <= byte(h264.NALUTypeAccessUnitDelimiter):
		return rawContainer("h264", codecH264, 0)
	}
	return nil
}

func rawContainer(format, codec string, rate float64) *container {
	t := &track{video: true, codec: codec, rate: defaultRate, stream: "V:0"}
	if rate > 0 && rate <= maxDeclaredRate {
		t.rate = rate
	}
	if codec == codecH264 {
		t.read = func(file *io.SectionReader, out sink) error { return readRaw(file, t, out) }
	}
	return &container{format: format, raw: true, tracks: []*track{t}}
}

func readRaw(file *io.SectionReader, t *track, out sink) error {
	units := accessunit.NewAnnexB(fromStart(file))
	for n := 0.0; ; n++ {
		nals, err := units.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := out.frame(frame{track: t, at: time.Duration(n / t.rate * float64(time.Second)), nals: nals}); err != nil {
			return err
		}
	}
}
