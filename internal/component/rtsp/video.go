package rtsp

import (
	"context"
	"errors"
	"fmt"

	"github.com/bluenviron/gortsplib/v5"
	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

var errUDPLoss = errors.New("UDP packets are lost; use TCP, or lower the camera's bitrate")

// videoTrack receives the video of a session.
type videoTrack struct {
	*session
	media *description.Media
	codec *videoCodec
	out   *ingest.Video

	sequence uint16 // of the latest packet
	received bool
}

// choose takes H264 if the camera has it, and else the first format that ffmpeg can convert.
func (v *videoTrack) choose() (err error) {
	var sets [][]byte
	cause := errors.New("the camera offers no video")
	for _, t := range v.offer.of(description.MediaTypeVideo) {
		if t.err != nil {
			cause = fmt.Errorf("the camera's video is left out: %w", t.err)
		} else if codec := newVideoCodec(t.media.Formats[0]); codec == nil {
			cause = fmt.Errorf("the camera sends %s, which is not supported: %w", codecName(t.media.Formats[0]), device.Error(ingest.SetH264))
		} else if v.codec == nil || v.codec.Codec != ingest.H264 && codec.Codec == ingest.H264 {
			v.media, v.codec, sets = t.media, codec, t.sets
		}
	}
	if v.codec == nil {
		return cause
	}
	if f, ok := v.media.Formats[0].(*format.MPEG4Video); ok && len(f.Config) > 0 {
		sets = [][]byte{f.Config}
	}
	v.out, err = v.tracks.NewVideo(v.codec.Codec, sets, func(timestamp uint32) (int64, bool) { return v.times.sampled(v.media, timestamp) })
	return err
}

func (v *videoTrack) setup(ctx context.Context, baseURL *base.URL) error {
	if err := v.subscribe(baseURL, v.media, v.port, func(p *rtp.Packet) { v.packet(ctx, p) }); err != nil {
		return err
	}
	return v.out.Publish()
}

func (v *videoTrack) packet(ctx context.Context, p *rtp.Packet) {
	// TCP loses nothing, so a gap there may be the camera's way of counting.
	if v.received && p.SequenceNumber != v.sequence+1 && v.plan.protocol == gortsplib.ProtocolUDP {
		v.codec.reset()
		v.out.Drop(errUDPLoss)
	}
	v.sequence, v.received = p.SequenceNumber, true
	if err := v.codec.push(p, func(f ingest.Frame) {
		v.delivered = v.delivered || !f.Empty
		v.out.Write(ctx, f)
	}); err != nil {
		v.out.Drop(err)
	}
}
