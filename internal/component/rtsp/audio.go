package rtsp

import (
	"context"
	"fmt"
	"time"

	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/ingest"
	"github.com/fjord-media/fjord/internal/component/media/sound"
)

const setAudio = "set the camera's audio encoding to AAC-LC or G.711"

// audioTrack publishes the audio of a session as Opus.
type audioTrack struct {
	*session
	media *description.Media // nil: no audio can be published
	take  func(p *rtp.Packet, trusted bool, original uint32) (published bool, err error)
	out   *ingest.Audio

	timeline         ingest.Timeline
	begun            bool
	previous, mapped uint32 // the camera's latest timestamp, and its place on the timeline
}

// choose prefers a format that needs no ffmpeg. It returns why offered audio is left out.
func (a *audioTrack) choose(ctx context.Context) (cause error) {
	tracks := a.offer.of(description.MediaTypeAudio)
	for _, t := range tracks {
		if cause = t.err; cause != nil {
			continue
		}
		var convert converter
		if convert, cause = newConverter(t.media.Formats[0]); cause == nil {
			a.media, a.take = t.media, a.converted(convert)
			return nil
		}
	}
	for _, t := range tracks {
		if t.err != nil {
			continue
		}
		stream := newAudioStream(t.media.Formats[0])
		if stream == nil {
			continue
		}
		if a.transcoders != nil {
			a.media, a.take = t.media, a.transcoded(ctx, stream)
			return nil
		}
		cause = fmt.Errorf("%s needs transcoding, but %w", stream.name, ffmpeg.ErrMissing)
	}
	if cause != nil {
		return fmt.Errorf("%w; %s", cause, setAudio)
	}
	return nil
}

func (a *audioTrack) setup(baseURL *base.URL) (err error) {
	a.timeline.Rate = a.media.Formats[0].ClockRate()
	if err := a.subscribe(baseURL, a.media, 0, a.packet); err != nil {
		return err
	}
	a.out, err = a.tracks.PublishAudio(setAudio)
	return err
}

func (a *audioTrack) packet(p *rtp.Packet) {
	if len(p.Payload) == 0 {
		return
	}
	original, trusted := p.Timestamp, false
	if original != a.previous || !a.begun { // else it is a fragment of the same frame
		a.mapped, trusted = a.timeline.Next(original, time.Now(), false)
	}
	a.begun, a.previous, p.Timestamp = true, original, a.mapped
	a.out.Note(a.take(p, trusted, original))
}

func (a *audioTrack) converted(convert converter) func(*rtp.Packet, bool, uint32) (bool, error) {
	return func(p *rtp.Packet, trusted bool, original uint32) (published bool, err error) {
		if trusted && a.timeline.Rate == sound.Rate { // else the timestamps are others
			if at, ok := a.times.sampled(a.media, original); ok {
				a.out.Feed().SetSampled(p.Timestamp, at)
			}
		}
		err = convert(p, func(packet []byte, timestamp uint32) error {
			published = true
			return a.out.Feed().Write(packet, timestamp, false)
		})
		return published, err
	}
}

func (a *audioTrack) transcoded(ctx context.Context, stream *audioStream) func(*rtp.Packet, bool, uint32) (bool, error) {
	return func(p *rtp.Packet, _ bool, _ uint32) (bool, error) {
		data, err := stream.unpack(p)
		if err != nil || len(data) == 0 {
			return false, err
		}
		return a.out.Transcode(ctx, stream.name, stream.input, data)
	}
}
