package accessunit

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/bluenviron/gortsplib/v5/pkg/format/rtph264"
	"github.com/bluenviron/mediacommon/v2/pkg/bits"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"github.com/fjord-media/fjord/sfu"
)

// FMTP are the format parameters of all pictures that components publish (RFC 6184 §8.1):
// what every browser takes. Sources use other profiles, which browsers decode as well.
const FMTP = "level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f"

// payloadSize is what fits the path to any subscriber, TURN included.
const payloadSize = 1200

// H264 publishes pictures as browsers send them: with the parameter sets in front of each
// key frame, by which the media plane knows those.
type H264 struct {
	Feed     *sfu.Feed
	SPS, PPS []byte // the newest; a source may have them beside its stream

	sets     parameterSets
	packets  *rtph264.Encoder
	problems Reporter
}

// Reporter shows the problem of a part; nil clears it.
type Reporter interface{ Report(part string, err error) }

// NewH264 publishes to a feed, and reports an SPS that does not parse.
func NewH264(feed *sfu.Feed, problems Reporter) (*H264, error) {
	e := &rtph264.Encoder{PayloadType: 96, PayloadMaxSize: payloadSize, PacketizationMode: 1}
	if err := e.Init(); err != nil {
		return nil, fmt.Errorf("H264: %w", err)
	}
	return &H264{Feed: feed, packets: e, problems: problems}, nil
}

// Write publishes an access unit: the NAL units of one picture.
func (h *H264) Write(unit [][]byte, timestamp uint32) error {
	h.sets.add(h.SPS)
	h.sets.add(h.PPS)
	var picture [][]byte
	key, sliced := false, false
	for _, nal := range unit {
		if len(nal) == 0 {
			continue
		}
		switch kind := h264.NALUType(nal[0] & 0x1f); {
		case kind == h264.NALUTypeSPS:
			h.SPS = bytes.Clone(nal)
			h.sets.add(nal)
			h.problems.Report("SPS", checkSPS(nal)) // still published: a browser may decode it
		case kind == h264.NALUTypePPS:
			h.PPS = bytes.Clone(nal)
			h.sets.add(nal)
			h.problems.Report("PPS", CheckPPS(nal))
		case kind == h264.NALUTypeAccessUnitDelimiter, kind == h264.NALUTypeFillerData:
		case kind == 0, kind >= h264.NALUTypeSTAPA: // vendor data, which RTP would read as packet types
		default:
			key, sliced = key || kind == h264.NALUTypeIDR, sliced || kind <= h264.NALUTypeIDR
			picture = append(picture, nal)
		}
	}
	if !sliced {
		return nil
	}
	if key && (h.SPS == nil || h.PPS == nil) {
		h.problems.Report("keyframe", errors.New("an H264 keyframe has no SPS or PPS"))
	} else if key {
		h.problems.Report("keyframe", nil)
	}
	picture = append(h.sets.due(key), picture...)
	packets, err := h.packets.Encode(picture)
	if err != nil {
		return fmt.Errorf("H264: %w", err)
	}
	for _, p := range packets {
		if err := h.Feed.Write(p.Payload, timestamp, p.Marker); err != nil {
			return err
		}
	}
	return nil
}

func checkSPS(nal []byte) error {
	var sps h264.SPS
	if err := sps.Unmarshal(nal); err != nil {
		return fmt.Errorf("the H264 sequence parameter set (SPS) does not parse: %w", err)
	}
	return nil
}

// CheckPPS checks the first fields of a picture parameter set against their ranges (H.264 §7.4.2.2).
func CheckPPS(nal []byte) error {
	data, at := h264.EmulationPreventionRemove(nal), 8
	within := func(most uint32) (uint32, bool) {
		if at >= 8*len(data) { // the reader panics beyond the end
			return 0, false
		}
		v, err := bits.ReadGolombUnsigned(data, &at)
		return v, err == nil && v <= most
	}
	_, id := within(255)
	_, spsID := within(31)
	at += 2 // flags
	groups, valid := within(7)
	if valid && groups == 0 { // else a map of slice groups comes first
		_, forward := within(31)
		_, backward := within(31)
		valid = forward && backward
	}
	if !id || !spsID || !valid {
		return errors.New("the H264 picture parameter set (PPS) does not parse")
	}
	return nil
}
