package roomvideo

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
)

// ivfTime converts nanoseconds to the time base of ffmpeg.IVFHeader, in whole milliseconds.
func ivfTime(ns int64) int64 { return ns / 1_000_000 * 90 }

// process is an ffmpeg that reads IVF from a pipe.
type process struct {
	in io.WriteCloser
	// ctx ends when the process has exited or is being killed.
	ctx  context.Context
	kill context.CancelCauseFunc
	done chan struct{}
	err  error // valid once done is closed
}

var errExited = errors.New("ffmpeg has exited unexpectedly")

// startProcess runs ffmpeg with the options of its input and output. read consumes the output
// on another goroutine.
func startProcess(ctx context.Context, group *run.Group, program, input, output string, read func(*bufio.Reader) error) (*process, error) {
	p := &process{done: make(chan struct{})}
	p.ctx, p.kill = context.WithCancelCause(ctx)
	command := ffmpeg.Command(p.ctx, program, slices.Concat(
		strings.Fields("-probesize 32 -analyzeduration 1 -fpsprobesize 0 -copyts -protocol_whitelist pipe -threads 1 -f ivf"),
		strings.Fields(input), strings.Fields("-i pipe:0 -enc_time_base 1:1000"), strings.Fields(output))...)
	out, err := command.StdoutPipe()
	if err == nil {
		p.in, err = command.StdinPipe()
	}
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		p.kill(nil)
		return nil, fmt.Errorf("ffmpeg: %w", err)
	}
	supervise := func(context.Context) error {
		defer close(p.done)
		defer p.kill(nil)
		if err := read(bufio.NewReader(out)); !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			p.kill(fmt.Errorf("ffmpeg's output: %w", err))
		}
		exit := command.Wait()
		p.err = cmp.Or(context.Cause(p.ctx), exit)
		return nil
	}
	if !group.Go("ffmpeg", supervise) {
		p.kill(nil)
		_ = supervise(ctx)
	}
	return p, nil
}

// finish ends the input and waits for the rest of the output.
func (p *process) finish() error {
	_ = p.in.Close()
	<-p.done
	return p.err
}

// failure is why a process no longer takes input.
func (p *process) failure() error { return cmp.Or(p.finish(), errExited) }
