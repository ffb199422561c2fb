package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
)

const (
	// slotWait is how long Check waits for a transcoder, as that of a component that was just deleted.
	slotWait = 500 * time.Millisecond
	// trialTime is how long Check lets ffmpeg try a file. A slow start is not a failure.
	trialTime = time.Second
)

// reserve waits for a transcoder until ctx ends. It calls waiting while all are in use.
func (k Kind) reserve(ctx context.Context, waiting func(error)) (program string, release func(), err error) {
	retry := time.NewTicker(50 * time.Millisecond)
	defer retry.Stop()
	for {
		if program, release, err = k.Transcoders.Reserve(); !errors.Is(err, ffmpeg.ErrLimit) {
			return program, release, err
		}
		waiting(err)
		select {
		case <-ctx.Done():
			return "", nil, err
		case <-retry.C:
		}
	}
}

// tryTranscoder returns the error of Check if ffmpeg is missing or busy, or fails before its first frame.
func (k Kind) tryTranscoder(file *os.File, p *plan) error {
	wait, cancel := context.WithTimeout(context.Background(), slotWait)
	defer cancel()
	program, release, err := k.reserve(wait, func(error) {})
	if errors.Is(err, ffmpeg.ErrLimit) {
		return reason.Errorf(component.ErrTranscoderLimit, "%s", p.advice(fmt.Sprintf("%s, and %v", p.obstacles(), err)))
	}
	if err != nil {
		return p.refusal(fmt.Sprintf("%s, and %v", p.obstacles(), err))
	}
	defer release()
	trial, cancel := context.WithTimeout(context.Background(), trialTime)
	defer cancel()
	err = transcode(trial, program, file, p, 0, sink{skipped: func(error) {}, frame: func(frame) error { return errEnough }})
	if errors.Is(err, errEnough) || trial.Err() != nil {
		return nil
	}
	return p.refusal(fmt.Sprintf("%s, and transcoding failed (%v)", p.obstacles(), cmp.Or(err, errNoMedia)))
}

// transcode plays a file once through ffmpeg, which the pipe slows down to the pace of the sink.
// Tracks without an obstacle pass through it too, so that one demuxer times them all.
func transcode(ctx context.Context, program string, file *os.File, p *plan, from time.Duration, out sink) (err error) {
	// On macOS, /dev/fd shares the position with the previous process.
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer func() {
		if errors.Is(context.Cause(ctx), ffmpeg.ErrStuck) {
			err = ffmpeg.ErrStuck
		}
	}()
	// The descriptor and the forced format keep ffmpeg from opening what a playlist or a name refers to.
	input := []string{"-protocol_whitelist", "file", "-threads", "2", "-f", p.format, "-i", "file:/dev/fd/3"}
	output := []string{"-map_metadata", "-1", "-map_chapters", "-1", "-cluster_time_limit", "100", "-f", "matroska", "pipe:1"}
	seek := []string{"-ss", fmt.Sprint(from.Microseconds(), "us")}
	switch {
	case from > 0 && p.raw: // it has no index, so ffmpeg decodes and discards
		output = slices.Concat(seek, output)
	case from > 0:
		input, output = slices.Concat(seek, input), append([]string{"-copypriorss", "0"}, output...)
	}
	process := ffmpeg.Command(ctx, program, slices.Concat(p.rateArguments(), input, p.codecArguments(true), output)...)
	process.ExtraFiles = []*os.File{file}
	pipe, err := process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	// To reach a position in a long raw stream can take minutes.
	limited := &ffmpeg.LimitedOutput{Pipe: pipe, Kill: cancel, Unlimited: from > 0 && p.raw}
	take := out.frame
	out.frame = func(f frame) error {
		limited.Unlimited = false
		return take(f)
	}
	m, err := newMatroska(limited)
	if err != nil {
		_ = pipe.Close() // ends a process that still writes
		return cmp.Or(process.Wait(), err)
	}
	tracks := map[uint64]*track{}
	for _, e := range m.entries {
		tracks[e.TrackNumber] = e.track()
	}
	if err := m.read(tracks, out); err != nil {
		cancel(nil)
		_ = process.Wait() // it was killed
		return err
	}
	if err = process.Wait(); err == nil && process.Complaint() != "" {
		out.skipped(fmt.Errorf("the file is truncated or damaged (ffmpeg: %s)", process.Complaint()))
	}
	return err
}
