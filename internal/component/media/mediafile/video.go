package mediafile

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/av1"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/vp9"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

const webmVP8 = "V_VP8"

// videoInfo is what a header says of a video. Later keyframes may have another size, so each
// carries its own parameters.
type videoInfo struct {
	width, height int
	mp4           codecs.Codec
	webmID        string // "": WebM does not have the codec
	webmPrivate   []byte
	black         func() []byte // makes a black keyframe; nil: not for this codec
}

// videoTrack turns frames into samples.
type videoTrack struct {
	codec   string
	h264    mp4.H264
	h265    codecs.H265
	vp9     vp9Layers
	info    *videoInfo // of the last keyframe
	damaged error      // why that is unusable
}

// add returns nil data for a frame that is left out.
func (v *videoTrack) add(codec string, f component.Frame) (data []byte, info *videoInfo, err error) {
	if codec = strings.ToUpper(codec); codec != v.codec {
		*v = videoTrack{codec: codec}
	}
	nals := f.NALs
	switch codec {
	case "H264":
		nals, _ = v.h264.Split(nals)
	case "H265":
		nals = v.splitH265(nals)
	case "VP9":
		if len(f.Data) > 0 {
			f.Data = v.vp9.showTop(f.Data)
		}
	}
	if f.Key {
		var parameters [][]byte
		if v.info, parameters, v.damaged = v.describe(f.Data); v.damaged == nil {
			v.damaged = mp4.CheckSize(v.info.width, v.info.height)
		}
		nals = slices.Concat(parameters, nals)
	}
	if v.damaged != nil || len(nals) == 0 && len(f.Data) == 0 {
		return nil, nil, v.damaged
	}
	if len(nals) == 0 {
		return f.Data, v.info, nil
	}
	data, err = h264.AVCC(nals).Marshal()
	return data, v.info, err
}

// Pixels is the area of a keyframe that a Writer has stored in MP4, or 0 if it cannot be read.
func Pixels(codec string, keyframe []byte) int {
	frame := component.Frame{Key: true, Data: keyframe}
	if codec[0] == 'H' && (*h264.AVCC)(&frame.NALs).Unmarshal(keyframe) != nil {
		return 0
	}
	frame.NALs = slices.DeleteFunc(frame.NALs, func(nal []byte) bool { return len(nal) == 0 })

	_, info, _ := new(videoTrack).add(codec, frame) // it has no info after an error
	if info == nil {
		return 0
	}
	return info.width * info.height
}

// describe reads a keyframe. It also returns the NAL units that go in front of it.
func (v *videoTrack) describe(frame []byte) (info *videoInfo, parameters [][]byte, err error) {
	switch v.codec {
	case "H264":
		codec, width, height, err := v.h264.Describe()
		if err != nil {
			return nil, nil, err
		}
		info := &videoInfo{width: width, height: height, mp4: codec, black: func() []byte { return blackH264(width, height) }}
		return info, [][]byte{codec.SPS, codec.PPS}, nil
	case "H265":
		info, err = describeH265(v.h265)
		return info, [][]byte{v.h265.VPS, v.h265.SPS, v.h265.PPS}, err
	case "VP8":
		info, err = describeVP8(frame)
	case "VP9":
		info, err = describeVP9(frame, v.vp9.top)
	case "AV1":
		info, err = describeAV1(frame)
	default:
		err = fmt.Errorf("the codec %s cannot be recorded", v.codec)
	}
	return info, nil, err
}

func (v *videoTrack) splitH265(unit [][]byte) (rest [][]byte) {
	for _, nal := range unit {
		switch h265.NALUType(nal[0] >> 1 & 0x3f) {
		case h265.NALUType_VPS_NUT:
			v.h265.VPS = nal
		case h265.NALUType_SPS_NUT:
			v.h265.SPS = nal
		case h265.NALUType_PPS_NUT:
			v.h265.PPS = nal
		default:
			rest = append(rest, nal)
		}
	}
	return rest
}

// describeH265 builds a header once, because a failure to do that later would end the file.
func describeH265(codec codecs.H265) (*videoInfo, error) {
	const leastSPS = 13 // the header copies the profile from it
	var sps h265.SPS
	if codec.VPS == nil || codec.PPS == nil || len(codec.SPS) < leastSPS || len(codec.VPS)+len(codec.SPS)+len(codec.PPS) > 1<<16-1 {
		return nil, errors.New("no usable VPS, SPS or PPS")
	}
	if err := sps.Unmarshal(codec.SPS); err != nil {
		return nil, fmt.Errorf("SPS: %w", err)
	}
	info := &videoInfo{width: sps.Width(), height: sps.Height(), mp4: &codec}
	return info, (&mp4File{video: info}).makeInit()
}

// describeVP8 reads the frame header of RFC 6386 §9.1.
func describeVP8(frame []byte) (*videoInfo, error) {
	if len(frame) < 10 || string(frame[3:6]) != "\x9d\x01\x2a" {
		return nil, errors.New("no VP8 start code")
	}
	side := func(at int) int { return int(binary.LittleEndian.Uint16(frame[at:]) & 0x3fff) }
	codec := &codecs.VP9{Width: side(6), Height: side(8), BitDepth: 8} // see mp4File.makeInit
	return &videoInfo{width: codec.Width, height: codec.Height, mp4: codec, webmID: webmVP8}, nil
}

// describeVP9 takes the size of the top layer, if that is known. The frame begins with the lowest.
func describeVP9(frame []byte, top vp9Size) (*videoInfo, error) {
	var header vp9.Header
	if err := header.Unmarshal(frame); err != nil {
		return nil, fmt.Errorf("VP9 header: %w", err)
	}
	codec := &codecs.VP9{Width: cmp.Or(top.width, header.Width()), Height: cmp.Or(top.height, header.Height()), Profile: header.Profile}
	if color := header.ColorConfig; color != nil {
		codec.BitDepth, codec.ChromaSubsampling, codec.ColorRange = color.BitDepth, header.ChromaSubsampling(), color.ColorRange
	}
	return &videoInfo{width: codec.Width, height: codec.Height, mp4: codec, webmID: "V_VP9"}, nil
}

// describeAV1 makes the record of the AV1 ISOBMFF binding §2.3, which WebM uses too.
func describeAV1(frame []byte) (*videoInfo, error) {
	var units av1.Bitstream
	if err := units.Unmarshal(frame); err != nil {
		return nil, fmt.Errorf("AV1: %w", err)
	}
	for _, unit := range units {
		var h av1.SequenceHeader
		if len(unit) == 0 || av1.OBUType(unit[0]>>3&0xf) != av1.OBUTypeSequenceHeader || h.Unmarshal(unit) != nil || len(h.SeqLevelIdx) == 0 || len(h.SeqTier) == 0 {
			continue
		}
		c, flags := h.ColorConfig, byte(h.ColorConfig.ChromaSamplePosition)
		for i, set := range []bool{h.SeqTier[0], c.HighBitDepth, c.TwelveBit, c.MonoChrome, c.SubsamplingX, c.SubsamplingY} {
			if set {
				flags |= 0x80 >> i
			}
		}
		sized, err := av1.Bitstream{unit}.Marshal()
		private := append([]byte{0x81, h.SeqProfile<<5 | h.SeqLevelIdx[0], flags, 0}, sized...)
		return &videoInfo{width: h.Width(), height: h.Height(), mp4: &codecs.AV1{SequenceHeader: unit}, webmID: "V_AV1", webmPrivate: private}, err
	}
	return nil, errors.New("no AV1 sequence header")
}
