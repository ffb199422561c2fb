package rtsp

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

// audioStream turns packets that only ffmpeg decodes into a byte stream for it.
type audioStream struct {
	name   string // for users
	input  []string
	unpack func(*rtp.Packet) ([]byte, error)
}

// newAudioStream returns nil for a format that Fjord cannot unpack.
func newAudioStream(f format.Format) *audioStream {
	// after copies a payload without its header. ffmpeg's parsers join fragmented frames.
	after := func(header int) func(*rtp.Packet) ([]byte, error) {
		return func(p *rtp.Packet) ([]byte, error) {
			if len(p.Payload) < header {
				return nil, errors.New("an RTP payload is too short")
			}
			return bytes.Clone(p.Payload[header:]), nil
		}
	}
	switch f := f.(type) {
	case *format.G722:
		return &audioStream{"G.722", []string{"-f", "g722"}, after(0)}
	case *format.G726:
		demuxer := "g726le" // RFC 3551 §4.5.4
		if f.BigEndian {
			demuxer = "g726"
		}
		return &audioStream{"G.726", []string{"-f", demuxer, "-code_size", strconv.Itoa(f.BitRate / 8)}, after(0)}
	case *format.MPEG1Audio:
		return &audioStream{"MPEG audio", []string{"-f", "mp3"}, after(4)} // RFC 2250 §3.5
	case *format.AC3:
		if f.SampleRate >= 4000 && f.SampleRate <= 192000 {
			return &audioStream{"AC-3", []string{"-f", "ac3"}, after(2)} // RFC 4184 §4.1.1
		}
	case *format.MPEG4Audio, *format.MPEG4AudioLATM:
		return newADTSStream(f)
	}
	return nil
}

func newADTSStream(f format.Format) *audioStream {
	config, unpack, err := unpackAAC(f)
	if err != nil {
		return nil
	}
	pack := ingest.NewADTS(config)
	if pack == nil {
		return nil
	}
	return &audioStream{ingest.ADTSName, []string{"-f", "aac"}, func(p *rtp.Packet) ([]byte, error) {
		units, err := unpack(p)
		if err != nil {
			return nil, err
		}
		return pack(units)
	}}
}
