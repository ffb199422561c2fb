package mp4

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

func silentTemplate(t *testing.T) *Segmenter {
	t.Helper()
	encoder, err := sound.NewStreamEncoder()
	if err != nil {
		t.Fatal(err)
	}

	s := &Segmenter{Audio: encoder.Codec()}
	err = encoder.Encode(make([]byte, sound.Rate), func(unit []byte, frames int) error {
		s.Silence, s.SilenceFrames = bytes.Clone(unit), frames
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Each segment of MPEG-TS has a converter of its own, as after a move.
func TestFillersDecodeToTheirDuration(t *testing.T) {
	testkit.NeedTools(t, "ffmpeg")
	source := testkit.EncodeClip(t, strings.Fields("-f lavfi -i testsrc2=size=320x180 -frames:v 1 -c:v libx264 -bf 0 -pix_fmt yuv420p -f h264 -")...)
	const segments, each = 20, 1010 * time.Millisecond

	for _, keyframe := range [][][]byte{must(accessunit.NewAnnexB(bytes.NewReader(source)).Next()), nil} {
		f := must(NewFiller(keyframe, silentTemplate(t)))
		fragmented, transport, last := slices.Clone(f.Init), []byte{}, []byte{}
		for i := range time.Duration(segments) {
			segment := must(f.Segment(time.Minute+i*each, time.Minute+(i+1)*each))
			last = must(must(NewTransport(f.Init)).Convert(segment, true))
			fragmented, transport = append(fragmented, segment...), append(transport, last...)
		}

		for name, c := range map[string]struct {
			file []byte
			want time.Duration
		}{"MP4": {fragmented, segments * each}, "MPEG-TS": {transport, segments * each}, "one segment": {last, each}} {
			samples := ffmpeg(t, c.file, "-v warning -i - -vn -ac 1 -f u8 -")
			if got := time.Duration(len(samples)) * time.Second / sound.Rate; (got - c.want).Abs() > 25*time.Millisecond {
				t.Errorf("%s has %v of audio", name, got)
			}
			if keyframe != nil && !slices.Equal(slices.Compact(checksums(t, c.file)), checksums(t, source)) {
				t.Errorf("%s shows other frames", name)
			}
		}

		if perSecond := len(transport) / segments; perSecond > len(source)+8000 {
			t.Errorf("a second has %d bytes, and the keyframe %d", perSecond, len(source))
		}
	}
}

func TestTransportSegmentWithoutAKeyframeHasTables(t *testing.T) {
	s := simulate(t)
	if _, err := s.AddVideo(seatlab.Keyframe(), 0); err != nil {
		t.Fatal(err)
	}
	s.finish()

	part := fmp4.Part{Tracks: []*fmp4.PartTrack{{ID: videoTrack, Samples: []*fmp4.Sample{must(videoSample([][]byte{{0x41, 0x9a}}, usualFrame))}}}}
	var fragment seekablebuffer.Buffer
	if err := part.Marshal(&fragment); err != nil {
		t.Fatal(err)
	}

	transport := must(NewTransport(s.chunks[0].Header.Data))
	must(transport.Convert(fragment.Bytes(), false)) // the very first packet always has them
	for starts, packets := range map[bool]int{true: 3, false: 1} {
		if got := len(must(transport.Convert(fragment.Bytes(), starts))) / transportPacket; got != packets {
			t.Errorf("at the start: %v: %d packets", starts, got)
		}
	}
}

func TestAudioSegmenterFillsAPause(t *testing.T) {
	var starts []time.Duration
	s := AudioSegmenter{
		Audio: silentTemplate(t).Audio, Duration: time.Second, Silence: []byte{0}, SilenceFrames: 960,
		Emit: func(c Chunk) { starts = append(starts, time.Duration(c.At)) },
	}
	for _, at := range []time.Duration{5 * time.Second, 7980 * time.Millisecond} {
		if err := s.AddAudio([]byte{1}, 960, int64(at)); err != nil {
			t.Fatal(err)
		}
	}

	if !slices.Equal(starts, []time.Duration{5 * time.Second, 6 * time.Second, 7 * time.Second}) || len(s.units) > 0 {
		t.Errorf("the segments begin at %v, and %d units are left", starts, len(s.units))
	}
}
