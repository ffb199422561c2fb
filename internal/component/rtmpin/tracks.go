package rtmpin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ingest"
	"github.com/fjord-media/fjord/internal/component/media/sound"
)

const setAudio = "set the encoder's audio encoding to AAC-LC"

var (
	errVideoCodec = fmt.Errorf("the video codec is not supported: %w", device.Error(ingest.SetH264))
	errAudioCodec = errors.New("the encoder's audio is left out: its codec or configuration is not supported; " + setAudio)
	errFrame      = errors.New("an H.264 frame is malformed")
)

// tracks publishes the FLV tags of a stream (FLV 10.1 §E.4). A track begins with its first tag.
type tracks struct {
	seat   *component.Seat
	source *ingest.Source
	clock  ingest.Clock
	// latest is the timestamp of the latest tag, which both tracks share. It does not wrap around.
	latest int64

	video      *ingest.Video
	lengthSize int // of the prefix of a NAL unit
	shown      int64

	delay       audioDelay
	audio       *ingest.Audio
	audioConfig []byte
	convert     func(ctx context.Context, unit []byte, at int64) (published bool, err error) // nil: no valid configuration
}

func (t *tracks) close() {
	t.video.Close()
	t.audio.Close()
}

func isMedia(m rawMessage) bool {
	return (m.kind == message.TypeAudio || m.kind == message.TypeVideo) && len(m.body) > 1
}

// write takes a message that isMedia. An error ends the stream.
func (t *tracks) write(ctx context.Context, m rawMessage) error {
	t.latest += int64(int32(m.timestamp - uint32(t.latest)))
	if m.kind == message.TypeVideo {
		return t.writeVideo(ctx, m.body)
	}
	return t.delay.pass(heldTag{m.body, t.latest}, func(h heldTag) error { return t.writeAudio(ctx, h.tag, h.at) })
}

// sampled maps a timestamp to the node's clock, as of the latest tag.
func (t *tracks) sampled(at int64) int64 {
	const ms = int64(time.Millisecond)
	return t.clock.Sampled(t.latest*ms, t.seat.Now()) + (at-t.latest)*ms
}

func (t *tracks) writeVideo(ctx context.Context, tag []byte) (err error) {
	const header, enhanced, commandFrame = 5, 0x80, 5
	switch low := tag[0] & 0x0f; {
	case tag[0]&enhanced != 0 && message.VideoExType(low) == message.VideoExTypeMultitrack, tag[0]>>4 == commandFrame:
		return nil // OBS sends further renditions beside the first
	case tag[0]&enhanced != 0 || low != message.CodecH264:
		return errVideoCodec
	case len(tag) <= header:
		return nil
	case t.video == nil:
		if err = t.beginVideo(); err != nil {
			return err
		}
	}
	var unit [][]byte
	switch data := tag[header:]; message.VideoPacketType(tag[1]) {
	case message.VideoPacketTypeConfig:
		if unit = accessunit.AVCRecordSets(data); unit != nil {
			t.lengthSize = 1 + int(data[4]&3)
		}
	case message.VideoPacketTypeAU:
		if unit, err = splitNALs(data, t.lengthSize); err != nil {
			t.video.Drop(err)
		}
	default:
	}
	if unit != nil {
		t.shown = t.latest + int64(int32(uint24(tag[2:])<<8)>>8)
		t.video.Write(ctx, ingest.NALFrame(unit, uint32(t.shown*90), false))
		if backlog, transcodes := t.video.Backlog(); transcodes {
			t.delay.follow(backlog.Milliseconds() - (t.shown - t.latest))
		} else {
			t.delay.follow(0)
		}
	}
	return nil
}

func (t *tracks) beginVideo() (err error) {
	t.lengthSize = 4
	t.video, err = t.source.NewVideo(ingest.H264, nil, func(uint32) (int64, bool) { return t.sampled(t.shown), true })
	if err == nil {
		err = t.video.Publish()
	}
	if err == nil {
		t.source.Watchdog.Connected(func(error) {}) // the audio continues without video, and silenceLimit ends a dead stream
		t.seat.Go("watchdog", t.source.Watchdog.Run)
	}
	return err
}

// splitNALs reads NAL units that each follow their length, and omits empty ones.
func splitNALs(data []byte, lengthSize int) (unit [][]byte, _ error) {
	for len(data) >= lengthSize {
		var size int64
		for _, b := range data[:lengthSize] {
			size = size<<8 | int64(b)
		}
		if data = data[lengthSize:]; size > int64(len(data)) || len(unit) == accessunit.MaxUnitNALs {
			return nil, errFrame
		}
		if size > 0 {
			unit, data = append(unit, data[:size]), data[size:]
		}
	}
	return unit, nil
}

func (t *tracks) writeAudio(ctx context.Context, tag []byte, at int64) error {
	const enhanced = 9
	switch codec, data := tag[0]>>4, tag[2:]; {
	case codec == enhanced && message.AudioExType(tag[0]&0x0f) == message.AudioExTypeMultitrack:
	case codec == message.CodecMPEG4Audio && len(data) == 0:
	case codec == message.CodecMPEG4Audio && message.AudioAACType(tag[1]) == message.AudioAACTypeConfig:
		return t.configureAudio(data)
	case codec == message.CodecMPEG4Audio && t.convert != nil:
		t.source.Problems.Report("audio track", nil)
		t.audio.Note(t.convert(ctx, data, at))
	default:
		t.source.Problems.Report("audio track", errAudioCodec)
	}
	return nil
}

func (t *tracks) configureAudio(data []byte) (err error) {
	if bytes.Equal(data, t.audioConfig) {
		return nil
	}
	t.audio.Close()
	t.audioConfig, t.convert = data, nil
	var config mpeg4audio.AudioSpecificConfig
	if invalid := config.Unmarshal(data); invalid != nil {
		t.source.Problems.Report("audio track", errAudioCodec)
	} else if t.convert = t.converter(&config); t.convert != nil {
		t.audio, err = t.source.PublishAudio(setAudio)
	}
	return err
}

// converter returns nil if not even ffmpeg can take the audio.
func (t *tracks) converter(config *mpeg4audio.AudioSpecificConfig) func(context.Context, []byte, int64) (bool, error) {
	if aac, err := ingest.NewAAC(config); err == nil {
		return t.inGo(aac, int64(config.SampleRate))
	}
	pack := ingest.NewADTS(config)
	if pack == nil {
		return nil
	}
	return func(ctx context.Context, unit []byte, _ int64) (bool, error) {
		data, err := pack([][]byte{unit})
		if err != nil {
			return false, err
		}
		return t.audio.Transcode(ctx, ingest.ADTSName, []string{"-f", "aac"}, data)
	}
}

// inGo counts from the first frame, so that the timestamps at both sample rates have the same origin.
func (t *tracks) inGo(aac ingest.AAC, sampleRate int64) func(context.Context, []byte, int64) (bool, error) {
	timeline, begun := ingest.Timeline{Rate: 1000}, false
	var origin, position int64
	return func(_ context.Context, unit []byte, at int64) (published bool, err error) {
		if !begun {
			begun, origin = true, at
		}
		ms, trusted := timeline.Next(uint32(at-origin), time.Now(), false)
		if position += int64(int32(ms - uint32(position))); trusted {
			t.audio.Feed().SetSampled(uint32(position*sound.Rate/1000), t.sampled(at))
		}
		err = aac([][]byte{unit}, uint32(position*sampleRate/1000), func(packet []byte, timestamp uint32) error {
			published = true
			return t.audio.Feed().Write(packet, timestamp, false)
		})
		return published, err
	}
}
