package mp4

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts"
	tscodecs "github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts/substructs"
)

const (
	// transportLead is added to the timestamps, because the PCR is earlier than they are.
	transportLead = videoRate
	// So many audio units share a PES packet. Without video, the writer repeats its tables before each.
	unitsBesideVideo, unitsAlone = 4, 16

	transportPacket = 188
)

// Transport converts the fragments that follow one init segment to MPEG-TS.
type Transport struct {
	out    bytes.Buffer
	writer mpegts.Writer
	tracks map[int]*mpegts.Track // by the ID of the fragments' track
	begun  map[uint16]bool       // by PID
	sets   [][]byte              // the parameter sets of the video
}

// NewTransport takes an init segment of this package.
func NewTransport(header []byte) (*Transport, error) {
	var init fmp4.Init
	if err := init.Unmarshal(bytes.NewReader(header)); err != nil {
		return nil, fmt.Errorf("init segment: %w", err)
	}

	t := &Transport{tracks: map[int]*mpegts.Track{}, begun: map[uint16]bool{}}
	for _, track := range init.Tracks {
		var codec tscodecs.Codec = &tscodecs.H264{}
		switch c := track.Codec.(type) {
		case *codecs.H264:
			t.sets = [][]byte{c.SPS, c.PPS}
		case *codecs.MPEG4Audio:
			codec = &tscodecs.MPEG4Audio{Config: c.Config}
		case *codecs.Opus:
			codec = &tscodecs.Opus{Desc: &substructs.OpusAudioDescriptor{ChannelConfigCode: uint8(c.ChannelCount)}}
		}
		t.tracks[track.ID] = &mpegts.Track{Codec: codec}
		t.writer.Tracks = append(t.writer.Tracks, t.tracks[track.ID])
	}

	t.writer.W = &t.out
	return t, t.writer.Initialize()
}

// payload is the content of one PES packet.
type payload struct {
	track   *mpegts.Track
	at      int64 // at videoRate
	samples []*fmp4.Sample
	sets    [][]byte // precede a frame
}

// Convert returns the packets of a fragment. Those of a segment's first one can be decoded by themselves.
func (t *Transport) Convert(fragment []byte, startsSegment bool) ([]byte, error) {
	var parts fmp4.Parts
	if err := parts.Unmarshal(fragment); err != nil {
		return nil, fmt.Errorf("fragment: %w", err)
	}

	var payloads []payload
	for _, part := range parts {
		for _, track := range part.Tracks {
			payloads = append(payloads, t.payloadsOf(track)...)
		}
	}
	if len(payloads) == 0 {
		return nil, nil
	}
	// The first stays first, because the writer takes the PCR from its track.
	slices.SortStableFunc(payloads[1:], func(a, b payload) int { return cmp.Compare(a.at, b.at) })

	t.out.Reset()
	if startsSegment && payloads[0].samples[0].IsNonSyncSample { // the writer adds them only to keyframes
		payloads[0].sets = t.sets
		if _, err := t.writer.WriteTables(); err != nil {
			return nil, fmt.Errorf("MPEG-TS: %w", err)
		}
	}
	for _, p := range payloads {
		if err := t.write(p); err != nil {
			return nil, fmt.Errorf("MPEG-TS: %w", err)
		}
	}

	packets := bytes.Clone(t.out.Bytes())
	t.markBeginnings(packets)
	return packets, nil
}

func (t *Transport) payloadsOf(from *fmp4.PartTrack) (payloads []payload) {
	track, rate, units := t.tracks[from.ID], int64(audioRate), unitsAlone
	if track.Codec.IsVideo() {
		rate, units = videoRate, 1
	} else if len(t.tracks) > 1 {
		units = unitsBesideVideo
	}

	at := int64(from.BaseTime)
	// ffmpeg knows no duration of the first unit that it reads, and would give its timestamp to the next one of that packet too.
	first := min(1, len(from.Samples))
	for _, samples := range slices.AppendSeq(slices.Collect(slices.Chunk(from.Samples[:first], 1)), slices.Chunk(from.Samples[first:], units)) {
		payloads = append(payloads, payload{track: track, at: at*videoRate/rate + transportLead, samples: samples})
		for _, s := range samples {
			at += int64(s.Duration)
		}
	}
	return payloads
}

func (t *Transport) write(p payload) error {
	if p.track.Codec.IsVideo() {
		var unit h264.AVCC
		if err := unit.Unmarshal(p.samples[0].Payload); err != nil {
			return err
		}
		return t.writer.WriteH264(p.track, p.at, p.at, slices.Concat(p.sets, unit))
	}

	var units [][]byte
	for _, s := range p.samples {
		units = append(units, s.Payload)
	}
	if _, isOpus := p.track.Codec.(*tscodecs.Opus); isOpus {
		return t.writer.WriteOpus(p.track, p.at, units)
	}
	return t.writer.WriteMPEG4Audio(p.track, p.at, units)
}

// markBeginnings sets the discontinuity_indicator of each track's first packet (ISO 13818-1 §2.4.3.5).
// Its continuity counter restarts, and ffmpeg would take that for damage.
func (t *Transport) markBeginnings(packets []byte) {
	for p := range slices.Chunk(packets, transportPacket) {
		pid, hasFlags := uint16(p[1]&0x1f)<<8|uint16(p[2]), p[3]&0x20 != 0 && p[4] > 0
		if hasFlags && !t.begun[pid] {
			p[5] |= 0x80
		}
		t.begun[pid] = true
	}
}
