package meetingfile

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/fjord-media/fjord/internal/component/media/mediafile"
)

// read passes on the samples of a piece, with the times of its part.
func (p piece) read(ctx context.Context, add func(video, audio []sample) error) error {
	r, err := open(p.source)
	if err != nil {
		return err
	}
	defer r.Close()

	entry := entry{from: inTicks(p.from, videoRate)}
	for ctx.Err() == nil {
		video, audio, err := r.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		audio = slices.DeleteFunc(audio, func(s sample) bool { return s.at < inTicks(p.from, audioRate) || s.at >= inTicks(p.to, audioRate) })
		video = slices.DeleteFunc(video, func(s sample) bool { return s.at >= inTicks(p.to, videoRate) })
		if err := add(entry.pass(video, len(audio) > 0), audio); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// entry begins a video between two keyframes. The frames that a decoder needs for that get the time
// of the beginning, so they take no time to play.
type entry struct {
	from    int64
	decodes bool // a keyframe has been passed on or is held
	held    []sample
	size    int
}

// pass takes the frames of a fragment. reached says that its audio is in the piece.
func (e *entry) pass(video []sample, reached bool) (due []sample) {
	if e.from == 0 {
		return video
	}

	for _, s := range video {
		if (s.key && s.at <= e.from) || e.size > maxBox {
			e.held, e.size, e.decodes = nil, 0, false
		}
		reached, e.decodes = reached || s.at >= e.from, e.decodes || s.key
		if e.decodes {
			s.at, s.data = max(s.at, e.from), bytes.Clone(s.data)
			e.held, e.size = append(e.held, s), e.size+len(s.data)
		}
	}

	if reached {
		due, e.held, e.size = e.held, nil, 0
	}
	return due
}

// isBlank reports whether a piece has nothing but filled silence. A failure shows again when it is copied.
func (p piece) isBlank(ctx context.Context, withVideo bool) bool {
	errFound := errors.New("the piece has media")
	sounds := func(s sample) bool { return !p.opus || len(s.data) > len(mediafile.OpusSilence.Data) }

	err := p.read(ctx, func(video, audio []sample) error {
		if (withVideo && len(video) > 0) || slices.ContainsFunc(audio, sounds) {
			return errFound
		}
		return nil
	})
	return err == nil
}
