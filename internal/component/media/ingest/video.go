package ingest

import (
	"cmp"
	"context"
	"fmt"
	"image"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/sfu"
)

const (
	videoRate = 90000
	// B-frames show only after the keyframe has been published. The first frames of a session are
	// kept, so that ffmpeg need not wait for the next keyframe.
	maxOpening      = 16
	maxOpeningBytes = 2 << 20
	// SetH264 is the remedy for another codec, as a text for Device.Error.
	SetH264  = "set the {device}'s video encoding to H.264"
	noOutput = "ffmpeg decodes no frame of the {device}'s video"
)

// Video publishes the video of one connection: as it is if browsers can play it, else through
// ffmpeg. The feed belongs to the transcoder while that runs, and else to the caller of Write.
type Video struct {
	source  *Source
	codec   Codec
	sets    [][]byte
	sampled func(timestamp uint32) (at int64, ok bool)

	timeline Timeline
	traits   h264Traits
	synced   bool // the decoder has every frame that the next one may refer to

	opening      []Frame
	openingBytes int
	opened       bool // no more frames are kept

	direct     *accessunit.H264 // nil unless frames are passed through
	transcoder transcoder
	size       image.Point  // of the frames that ffmpeg gets
	pending    [][]byte     // parameter sets for the next frame for ffmpeg
	pts        int64        // of the latest frame for ffmpeg
	latest     uint32       // its timestamp
	output     atomic.Int64 // the timestamp of ffmpeg's latest frame; -1 before the first
	clock      atomic.Pointer[sfu.Clock]
}

// NewVideo takes the parameter sets that come beside the stream. sampled says when the frame of
// a timestamp, at 90 kHz, was sampled on the node's clock.
func (s *Source) NewVideo(codec Codec, sets [][]byte, sampled func(timestamp uint32) (at int64, ok bool)) (*Video, error) {
	v := &Video{source: s, codec: codec, sets: sets, sampled: sampled, timeline: Timeline{Rate: videoRate}, transcoder: transcoder{source: s}}
	if codec != MPEG4 { // whose configuration has no NAL units
		v.sets = remember(nil, sets)
	}
	if codec == H264 {
		v.traits.observe(Frame{sets: v.sets}, time.Now())
	} else if s.transcoders == nil {
		return nil, v.explain(v.foreign(), ffmpeg.ErrMissing)
	}
	return v, nil
}

// Publish comes before the first Write.
func (v *Video) Publish() error {
	return v.source.publish(&v.source.video, sfu.TrackConfig{Kind: sfu.Video, Codec: "H264", ClockRate: videoRate, FMTP: accessunit.FMTP})
}

// Backlog is how far ffmpeg's output is behind the latest frame of Write. ok is false without such output.
func (v *Video) Backlog() (_ time.Duration, ok bool) {
	output := v.output.Load()
	return time.Duration(int32(v.latest-uint32(output))) * time.Second / videoRate, output >= 0 && v.transcoder.running()
}

// Close ends the transcoder, after the last Write. v may be nil.
func (v *Video) Close() {
	if v != nil {
		v.transcoder.stop()
	}
}

func (v *Video) foreign() obstacle { return obstacle{v.codec.name, SetH264} }

// explain says why an obstacle stays.
func (v *Video) explain(o obstacle, err error) error {
	return fmt.Errorf("the %s sends %s, which needs transcoding: %w (%w)", v.source.device, o.what, v.source.device.Error(o.remedy), err)
}

// Drop skips to the next keyframe, because the frames up to it would not decode.
func (v *Video) Drop(err error) {
	v.synced, v.opening = false, nil
	v.source.Watchdog.dropped(err)
}

// Write takes the next frame in decoding order, and keeps its data.
func (v *Video) Write(ctx context.Context, f Frame) {
	now := time.Now()
	v.sets = remember(v.sets, f.sets)
	in := v.foreign()
	if v.codec == H264 {
		in = v.traits.observe(f, now)
	}
	if !f.Empty {
		v.stamp(&f, now, in != obstacle{})
		v.keep(f)
	}
	if in == (obstacle{}) {
		v.transcoder.stop()
		v.source.Problems.Report("video codec", nil)
		v.passThrough(f)
		return
	}
	err := v.transcode(ctx, f)
	if err == nil {
		return
	}
	v.source.Problems.Update("video codec", v.explain(in, err))
	switch {
	case v.codec != H264, in == bFrames && !f.key: // keyframes alone still decode
		v.source.Watchdog.arrived(fmt.Errorf("%s is not transcoded", in.what))
	default:
		v.passThrough(f)
	}
}

// stamp moves a frame to the continuous timeline.
func (v *Video) stamp(f *Frame, now time.Time, reordered bool) {
	original := f.timestamp
	var trusted bool
	if f.timestamp, trusted = v.timeline.Next(original, now, reordered); !trusted {
		return
	}
	if at, ok := v.sampled(original); ok {
		v.clock.Store(&sfu.Clock{Timestamp: f.timestamp, At: at})
	}
}

func (v *Video) keep(f Frame) {
	if v.opened || v.opening == nil && !f.key {
		return
	}
	for _, part := range f.Parts {
		v.openingBytes += len(part)
	}
	if v.opening = append(v.opening, f); len(v.opening) > maxOpening || v.openingBytes > maxOpeningBytes {
		v.opening, v.opened = nil, true
	}
}

// newPublisher begins a new stream on the feed, without the parameter sets of the previous one.
func (v *Video) newPublisher() (*accessunit.H264, error) {
	v.source.video.Restart()
	return accessunit.NewH264(v.source.video, v.source.Problems)
}

func (v *Video) write(out *accessunit.H264, unit [][]byte, timestamp uint32) error {
	if clock := v.clock.Swap(nil); clock != nil {
		out.Feed.SetSampled(clock.Timestamp, clock.At)
	}
	return out.Write(unit, timestamp)
}

func (v *Video) passThrough(f Frame) {
	var err error
	if v.direct == nil {
		if v.direct, err = v.newPublisher(); err == nil {
			v.synced, err = false, v.direct.Write(v.sets, f.timestamp)
		}
	}
	v.synced = v.synced || f.key
	switch {
	case err != nil:
	case f.Empty:
		err = v.direct.Write(f.sets, f.timestamp)
	case !v.synced:
		v.source.Watchdog.arrived(v.source.device.Error(noKeyframe))
		err = v.direct.Write(f.sets, f.timestamp)
	default:
		v.source.Watchdog.arrived(nil)
		if err = v.write(v.direct, f.Parts, f.timestamp); err == nil {
			v.source.Watchdog.published()
		}
	}
	if err != nil {
		v.Drop(err)
	}
}

// transcode passes a frame to ffmpeg. Its error says why ffmpeg does not run.
func (v *Video) transcode(ctx context.Context, f Frame) error {
	frames := []Frame{f}
	if f.entry {
		size := v.codec.frameSize(v.sets)
		if v.transcoder.running() && v.size != (image.Point{}) && size != v.size { // ffmpeg would scale to its first size
			v.transcoder.interrupt()
		}
		v.size = size
	}
	if !v.transcoder.running() {
		if len(v.opening) > 0 && !f.Empty {
			frames = v.opening
		}
		if err := v.startTranscoder(ctx, f.timestamp); err != nil {
			return err
		}
		v.direct, v.synced, v.opening, v.opened = nil, false, nil, true
		v.size = v.codec.frameSize(v.sets)
	}
	for _, f := range frames {
		if !v.synced && !f.entry {
			v.source.Watchdog.arrived(v.source.device.Error(noKeyframe))
			continue
		}
		if !v.synced {
			f.Parts, v.synced = append(v.orderedSets(), f.Parts...), true
		}
		if f.Empty {
			v.pending = remember(v.pending, f.sets)
			continue
		}
		f.Parts, v.pending = append(v.pending, f.Parts...), nil
		v.pts, v.latest = v.pts+int64(int32(f.timestamp-v.latest)), f.timestamp
		v.source.Watchdog.arrived(v.source.device.Error(noOutput))
		if err := v.transcoder.write(ffmpeg.IVFFrame(f.Parts, v.codec.prefix, v.pts)); err != nil {
			v.Drop(err)
		}
	}
	return nil
}

// orderedSets puts each parameter set after those that it refers to, whose NAL types are lower.
func (v *Video) orderedSets() [][]byte {
	mask := byte(0x7e)
	if v.codec == H264 {
		mask = 0x1f
	}
	return slices.SortedStableFunc(slices.Values(v.sets), func(a, b []byte) int { return cmp.Compare(a[0]&mask, b[0]&mask) })
}

func (v *Video) startTranscoder(ctx context.Context, timestamp uint32) error {
	const lead = 60 * videoRate // keeps the times of earlier frames positive
	origin := timestamp - lead
	v.output.Store(-1)
	err := v.transcoder.start(ctx, videoInput(v.codec.decoder), videoOutput(), func(r io.Reader) error {
		out, err := v.newPublisher()
		if err != nil {
			return err
		}
		return ffmpeg.ReadFLV(r, func(unit [][]byte, ms uint32) error {
			v.source.Watchdog.published()
			v.source.Problems.Report("video codec", nil)
			timestamp := origin + ms*(videoRate/1000)
			if ms > 0 { // else it has only parameter sets
				v.output.Store(int64(timestamp))
			}
			return v.write(out, unit, timestamp)
		})
	})
	if err != nil {
		return err
	}
	v.pts, v.latest = lead, timestamp
	return v.transcoder.write(ffmpeg.IVFHeader(v.codec.fourCC, 0, 0))
}
