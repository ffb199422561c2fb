package ingest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
)

const (
	// The queue in front of ffmpeg covers its start, and bounds the delay when it is too slow.
	maxQueued      = 256
	maxQueuedBytes = 16 << 20
	// restartDelay limits how often a failing ffmpeg is started.
	restartDelay = 3 * time.Second
)

const tooSlow = "ffmpeg cannot transcode in real time; lower the {device}'s resolution or frame rate"

// transcoder is the ffmpeg process of one track. Media goes through pipes, so ffmpeg sees neither
// the camera's address nor its password. One goroutine at a time uses it.
type transcoder struct {
	source  *Source
	process *process // nil unless one has started and stop has not been called
	failure error
	retry   time.Time
	kept    *slot // for the next start, see interrupt
}

// slot is a result of ffmpeg.Transcoders.Reserve.
type slot struct {
	program string
	release func()
}

type process struct {
	slot   atomic.Pointer[slot] // nil once it is released or kept
	ctx    context.Context
	cancel context.CancelCauseFunc
	queue  chan []byte
	queued atomic.Int64 // bytes
	rest   []byte
	taken  func() // stops the limit for the input that Read has returned last
	done   chan struct{}
	err    error // valid once done is closed
}

// running reports whether the process takes input. It collects a process that has failed.
func (t *transcoder) running() bool {
	if t.process == nil {
		return false
	}
	select {
	case <-t.process.done:
		t.failure, t.retry, t.process = t.process.err, time.Now().Add(restartDelay), nil
		return false
	default:
		return true
	}
}

// start runs ffmpeg with the options of its input and output. read consumes the output on another
// goroutine, which has ended when stop returns or running reports false.
func (t *transcoder) start(ctx context.Context, input, output []string, read func(io.Reader) error) error {
	if time.Now().Before(t.retry) {
		return t.failure
	}
	c := t.source
	reserved, err := t.reserve()
	if err != nil {
		return err
	}
	p := &process{queue: make(chan []byte, maxQueued), done: make(chan struct{}), taken: func() {}}
	p.slot.Store(reserved)
	p.ctx, p.cancel = context.WithCancelCause(ctx)
	command := ffmpeg.Command(p.ctx, reserved.program, slices.Concat(
		[]string{"-probesize", "32", "-analyzeduration", "1", "-protocol_whitelist", "pipe"}, input, []string{"-i", "pipe:0"},
		output, []string{"-flush_packets", "1", "pipe:1"})...)
	command.Stdin, command.WaitDelay = p, time.Second
	if !c.seat.Go("transcoder", func(context.Context) error {
		defer close(p.done)
		defer p.release()
		defer p.cancel(nil)
		c.countTranscoder(1)
		defer c.countTranscoder(-1)
		p.err = p.run(command, read)
		return nil
	}) {
		p.cancel(nil)
		p.release()
		return context.Canceled
	}
	t.process, t.failure = p, nil
	return nil
}

func (t *transcoder) reserve() (*slot, error) {
	if kept := t.kept; kept != nil {
		t.kept = nil
		return kept, nil
	}
	program, release, err := t.source.transcoders.Reserve()
	return &slot{program, release}, err
}

func (p *process) release() {
	if s := p.slot.Swap(nil); s != nil {
		s.release()
	}
}

func (p *process) run(command *ffmpeg.Process, read func(io.Reader) error) error {
	output, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		return fmt.Errorf("ffmpeg: %w", err)
	}
	err = read(bufio.NewReader(output))
	p.cancel(nil)
	exit := command.Wait()
	p.taken()
	if errors.Is(context.Cause(p.ctx), ffmpeg.ErrStuck) {
		return ffmpeg.ErrStuck
	}
	if exit != nil && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)) {
		return exit
	}
	return fmt.Errorf("ffmpeg's output: %w", err)
}

// Read is ffmpeg's standard input. The next call shows that the pipe has taken the bytes.
func (p *process) Read(b []byte) (int, error) {
	p.taken()
	if len(p.rest) == 0 {
		select {
		case <-p.ctx.Done():
			return 0, io.EOF
		case p.rest = <-p.queue:
			p.queued.Add(-int64(len(p.rest)))
		}
	}
	n := copy(b, p.rest)
	p.rest, p.taken = p.rest[n:], ffmpeg.Limit(p.cancel)
	return n, nil
}

// write queues input for a running process, without blocking. It keeps data. Error: tooSlow.
func (t *transcoder) write(data []byte) error {
	p := t.process
	if len(p.queue) == maxQueued || p.queued.Load()+int64(len(data)) > maxQueuedBytes {
		return t.source.device.Error(tooSlow)
	}
	p.queued.Add(int64(len(data)))
	p.queue <- data
	return nil
}

// interrupt stops a running process, and keeps its slot, which a source that waits for one would
// otherwise take. The caller calls start next.
func (t *transcoder) interrupt() {
	t.kept = t.process.slot.Swap(nil)
	t.stop()
}

func (t *transcoder) stop() {
	if t.process != nil {
		t.process.cancel(nil)
		<-t.process.done
		t.process = nil
	}
}

// countTranscoder keeps the property "transcoding", which is absent while ffmpeg does not run.
func (s *Source) countTranscoder(change int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.transcoding += change; s.transcoding > 0 {
		s.seat.Set("transcoding", true)
	} else {
		s.seat.Set("transcoding", nil)
	}
}
