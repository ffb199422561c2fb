package meetingfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// Options say what the file has.
type Options struct {
	Ogg              bool // and not MP4; the sources have Opus
	NoAudio, NoVideo bool
}

// Result describes the file.
type Result struct {
	Duration time.Duration // 0: no source had media
	WebM     bool          // and not MP4, because the video is VP8, VP9 or AV1
	// Faults has, for each source, why some or all of it is not in the file, or nil.
	Faults []error
}

// container writes samples whose times continue through all sources.
type container interface {
	add(video, audio []sample) error
	finish() error
}

// Join writes the sources one after the other into an empty file. A damaged source costs only its
// own media. Any other failure is an error, after which the caller may try again.
//
// The audio of each source continues where the previous one ends, and its video keeps its place
// relative to that audio. Time in which nothing was recorded is therefore left out.
func Join(ctx context.Context, out *os.File, sources []Source, o Options) (result Result, err error) {
	result.Faults = make([]error, len(sources))
	headers, whole := make([]*header, len(sources)), header{}
	for i, s := range sources {
		h, err := probe(s)
		switch {
		case errors.Is(err, io.EOF):
		case errors.Is(err, ErrDamaged):
			result.Faults[i] = err
		case err != nil:
			return result, err
		case whole.audio != nil && h.opus != whole.opus, o.Ogg && !h.opus:
			result.Faults[i] = errors.New("it has another audio codec")
		case whole.video != nil && h.video != nil && h.videoEntry() != whole.videoEntry():
			result.Faults[i] = errors.New("it has another video codec")
		default:
			headers[i] = &h
			whole.extend(h, o)
		}
	}
	if whole.audio == nil || o.NoAudio && whole.video == nil {
		return result, nil
	}
	var c container
	switch codec := webmCodec(whole); {
	case o.Ogg:
		c = newOgg(out)
	case codec != "":
		c, result.WebM = newWebM(out, codec), true
	default:
		m, err := newMP4(out, whole, o.NoAudio)
		if err != nil {
			return result, err
		}
		defer m.close()
		c = m
	}
	var audioEnd, videoEnd int64
	for i, h := range headers {
		if h == nil {
			continue
		}
		offset := audioEnd - h.audioStart
		if o.NoAudio { // after a crash, the silence beside a copied video is shorter than that
			offset = max(audioEnd, videoEnd*audioRate/videoRate) - h.audioStart
		}
		err := copySource(ctx, sources[i], func(video, audio []sample) error {
			if whole.video == nil {
				video = nil
			}
			videoEnd, audioEnd = max(videoEnd, shift(video, offset*videoRate/audioRate)), max(audioEnd, shift(audio, offset))
			return c.add(video, audio)
		})
		if errors.Is(err, ErrDamaged) {
			result.Faults[i] = fmt.Errorf("%w after %s", err, ticks(audioEnd-offset, audioRate).Round(time.Second))
		} else if err != nil {
			return result, err
		}
	}
	result.Duration = max(ticks(audioEnd, audioRate), ticks(videoEnd, videoRate))
	return result, c.finish()
}

// extend keeps the first description of each track. Keyframes carry their own parameter sets.
func (h *header) extend(next header, o Options) {
	if h.audio == nil {
		h.audio, h.opus = next.audio, next.opus
	}
	if h.video == nil && !o.NoVideo {
		h.video, h.videoSize = next.video, next.videoSize
	}
	h.duration += next.duration
}

func copySource(ctx context.Context, s Source, add func(video, audio []sample) error) error {
	r, err := open(s)
	if err != nil {
		return err
	}
	defer r.Close()
	for ctx.Err() == nil {
		video, audio, err := r.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = add(video, audio)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// shift moves samples in time, and returns the end of the last.
func shift(samples []sample, by int64) (end int64) {
	for i := range samples {
		samples[i].at += by
		end = samples[i].at + samples[i].duration
	}
	return end
}

func ticks(n, rate int64) time.Duration {
	return time.Duration(n/rate)*time.Second + time.Duration(n%rate)*time.Second/time.Duration(rate)
}

// Describe is the result of a join of one source, by what that says of itself.
func Describe(s Source) (Result, error) {
	h, err := probe(s)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return Result{Duration: h.duration, WebM: webmCodec(h) != "", Faults: []error{nil}}, err
}
