// Package file plays a file of the server into a room. It recognizes the container by content,
// passes through what browsers can play, and has ffmpeg transcode the rest.
package file

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
)

// Limits of the option framerate, in frames per second.
const (
	minRate = 0.01
	maxRate = 1000
)

// Kind is the component type "file".
type Kind struct {
	Folder      string // where sources must be
	Transcoders *ffmpeg.Transcoders
}

// request is what the options say.
type request struct {
	path      string  // below the folder
	rate      float64 // 0: the file's own
	roomCodec string  // "": the room takes any
}

// source is an open file and how to play it.
type source struct {
	file    *os.File
	content *io.SectionReader
	plan    *plan
}

type options struct {
	FilePath  string   `json:"filePath"`
	Framerate *float64 `json:"framerate"`
	Loop      bool     `json:"loop"`
	RoomCodec string   `json:"roomVideoCodec"`
}

// Check implements component.Kind.
func (k Kind) Check(given component.Options) (map[string]any, error) {
	o := component.Decode(given, options{})
	src, err := k.load(o)
	if err != nil {
		return nil, err
	}
	defer src.file.Close()
	properties := map[string]any{"filePath": o.FilePath, "framerate": src.plan.framerate()}
	if o.Loop {
		properties["loop"] = true
	}
	if src.plan.obstacles() != "" {
		if err := k.tryTranscoder(src.file, src.plan); err != nil {
			return nil, err
		}
		properties["transcoding"] = true
	}
	return properties, nil
}

// load checks in Fishjam's order: the path, the framerate, the type. The caller closes the file.
func (k Kind) load(o options) (src source, err error) {
	r := request{path: o.FilePath, roomCodec: map[string]string{"h264": codecH264, "vp8": codecVP8}[o.RoomCodec]}
	file, err := k.open(&r)
	if err != nil {
		return src, err
	}
	defer func() {
		if err != nil {
			_ = file.Close()
		}
	}()
	if r.rate, err = framerateOf(o.Framerate); err != nil {
		return src, err
	}
	info, err := file.Stat()
	if err != nil {
		return src, openError(err)
	}
	src = source{file: file, content: io.NewSectionReader(file, 0, info.Size())}
	src.plan, err = newPlan(src.content, r)
	return src, err
}

// framerateOf is 0 without the option.
func framerateOf(given *float64) (float64, error) {
	if given == nil {
		return 0, nil
	}

	rate := *given
	switch {
	case rate <= 0:
		return 0, component.ErrFramerate
	case rate < minRate:
		return 0, reason.Errorf(component.ErrFramerate, "the minimum is %v", minRate)
	case rate > maxRate:
		return 0, reason.Errorf(component.ErrFramerate, "the maximum is %d", maxRate)
	}
	return rate, nil
}

// Run implements component.Kind.
func (k Kind) Run(ctx context.Context, s *component.Seat, given component.Options) error {
	o := component.Decode(given, options{})
	src, err := k.load(o)
	if err != nil {
		return err
	}
	defer src.file.Close()
	defer run.OnDone(ctx, run.EndNode, func() { _ = src.file.Close() })() // a reader may be skipping gigabytes of damage
	if err := k.play(ctx, s, src, o.Loop); err != nil && ctx.Err() == nil {
		return fmt.Errorf("%s: %w", src.plan.path, err)
	}
	return nil
}

func (k Kind) play(ctx context.Context, s *component.Seat, src source, loop bool) error {
	problems := component.NewProblems(s)
	read := func(from time.Duration, out sink) error {
		return interleave(src.content, src.plan.chosen(), out.from(from))
	}
	if obstacles := src.plan.obstacles(); obstacles != "" {
		// Another component may have taken the last transcoder since Check.
		program, release, err := k.reserve(ctx, func(err error) { problems.Report(partTranscoder, err) })
		if err != nil {
			return err
		}
		defer release()
		s.Log().Info("transcoding a file", "reason", obstacles)
		read = func(from time.Duration, out sink) error {
			return transcode(ctx, program, src.file, src.plan, from, out)
		}
	}
	p, err := newPlayer(s, src.plan, problems)
	if err != nil {
		return err
	}
	defer p.save()
	if saved := (progress{}); s.Restore(&saved) {
		p.skip = saved.Position
		select {
		case <-ctx.Done():
		case <-time.After(resumeDelay):
		}
	}
	for {
		if played, err := p.play(ctx, read); err != nil || !played || !loop {
			return err
		}
	}
}
