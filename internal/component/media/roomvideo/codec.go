package roomvideo

import (
	"encoding/binary"
	"strings"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/av1"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h265"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/vp9"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

// codec says how ffmpeg decodes a track.
type codec struct {
	fourCC  string
	decoder string // "": ffmpeg's choice
	// size reads the frame size from a keyframe. It is zero if that fails.
	size func(component.Frame) size
}

func isH264(t *sfu.Track) bool { return strings.EqualFold(t.Config().Codec, "H264") }

// preferH264 replaces each track whose backup is H.264 by that backup, which needs no transcoding.
func preferH264(tracks []*sfu.Track) {
	for i, t := range tracks {
		if backup := t.Backup(); backup != nil && isH264(backup) {
			tracks[i] = backup
		}
	}
}

// codecOf reports false for a codec that Fjord cannot give to ffmpeg.
func codecOf(t *sfu.Track) (codec, bool) {
	switch strings.ToUpper(t.Config().Codec) {
	case "H264":
		return codec{"H264", "h264", h264Size}, true
	case "H265":
		return codec{"HEVC", "hevc", h265Size}, true
	case "VP8":
		return codec{"VP80", "vp8", vp8Size}, true
	case "VP9": // ffmpeg's own decoder outputs every spatial layer as a frame
		return codec{"VP90", "libvpx-vp9", vp9Size}, true
	case "AV1":
		return codec{"AV01", "", av1Size}, true
	}
	return codec{}, false
}

func h264Size(f component.Frame) size {
	for _, nal := range f.NALs {
		var sps h264.SPS
		if h264.NALUType(nal[0]&0x1f) == h264.NALUTypeSPS && sps.Unmarshal(nal) == nil {
			return size{sps.Width(), sps.Height()}
		}
	}
	return size{}
}

func h265Size(f component.Frame) size {
	for _, nal := range f.NALs {
		var sps h265.SPS
		if h265.NALUType(nal[0]>>1&0x3f) == h265.NALUType_SPS_NUT && sps.Unmarshal(nal) == nil {
			return size{sps.Width(), sps.Height()}
		}
	}
	return size{}
}

// vp8Size follows RFC 6386 §9.1.
func vp8Size(f component.Frame) size {
	if len(f.Data) < 10 {
		return size{}
	}
	return size{int(binary.LittleEndian.Uint16(f.Data[6:]) & 0x3fff), int(binary.LittleEndian.Uint16(f.Data[8:]) & 0x3fff)}
}

// vp9Size is that of the lowest spatial layer.
func vp9Size(f component.Frame) size {
	var header vp9.Header
	if header.Unmarshal(f.Data) != nil {
		return size{}
	}
	return size{header.Width(), header.Height()}
}

func av1Size(f component.Frame) size {
	var obus av1.Bitstream
	if obus.Unmarshal(f.Data) != nil {
		return size{}
	}
	for _, obu := range obus {
		var header av1.SequenceHeader
		if header.Unmarshal(obu) == nil {
			return size{header.Width(), header.Height()}
		}
	}
	return size{}
}
