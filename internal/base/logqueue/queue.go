// Package logqueue writes a log without ever holding up who logs.
//
// A pipe that nobody reads takes 64 KiB, a stopped terminal less; a further
// write waits for ever, and with it every request that has something to log.
package logqueue

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// limit is how many bytes of a Stream wait for a reader: some thousand lines.
const limit = 1 << 20

// maxLine is where a line is cut. Any line then fits the empty queue, so lines are only
// lost while the writer has work, after which it reports them.
const (
	maxLine = limit / 8
	cutMark = " [cut]\n"
)

// syncTime is how long Sync waits for a reader.
const syncTime = time.Second

// ErrUnread says that lines wait for somebody to read them.
var ErrUnread = errors.New("the log output is not being read")

// errLate is why lines beyond limit are lost.
var errLate = errors.New("the output was not read in time")

// Notice makes the line that says how many lines were lost, and why.
type Notice func(lost int, cause error) []byte

// Writer hands the lines of its streams to one goroutine that writes them, in order.
type Writer struct {
	*Stream // the first
	out     io.Writer
	group   *run.Group

	mu      sync.Mutex
	changed sync.Cond // lines or writing changed
	streams []*Stream
	lines   []line
	writing bool
	closed  bool

	// Only the goroutine uses these.
	failure error // the last of out
	torn    bool  // out has taken only a part of its last line
}

// Stream is one kind of lines. When limit is reached it drops lines until all of its own have been
// written, and then says how many. So no stream displaces the lines of another.
//
// Invariant: while dropped > 0, it adds no line. So the notice stands where the dropped lines would have stood.
type Stream struct {
	queue   *Writer
	notice  Notice
	size    int // bytes that wait
	dropped int
	failed  int // lines that the output has refused, and that no notice has counted
}

type line struct {
	text []byte
	of   *Stream
	lost int // how many lines are lost with it: one, or those that a notice counts
}

// New makes a writer to out.
func New(out io.Writer, notice Notice) *Writer {
	w := &Writer{out: out, group: run.NewGroup(context.Background(), "log", nil)}
	w.changed.L = &w.mu
	w.Stream = w.AddStream(notice)
	w.group.Go("write", func(context.Context) error {
		w.write()
		return nil
	})
	return w
}

// AddStream makes a further stream.
func (w *Writer) AddStream(notice Notice) *Stream {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &Stream{queue: w, notice: notice}
	w.streams = append(w.streams, s)
	return s
}

// Write queues a line. It neither waits nor fails.
func (s *Stream) Write(text []byte) (int, error) {
	n := len(text)
	if n > maxLine {
		text = append(text[:maxLine:maxLine], cutMark...)
	}
	s.queue.mu.Lock()
	defer s.queue.mu.Unlock()
	if s.dropped > 0 || s.size+len(text) > limit {
		s.dropped++
		return n, nil
	}
	s.add(slices.Clone(text), 1)
	return n, nil
}

func (s *Stream) add(text []byte, lost int) {
	s.queue.lines = append(s.queue.lines, line{text, s, lost})
	s.size += len(text)
	s.queue.changed.Broadcast()
}

// write writes each line by itself, so that those of several processes do not
// mix within one pipe.
func (w *Writer) write() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for {
		for len(w.lines) == 0 && !w.closed {
			w.changed.Wait()
		}
		if len(w.lines) == 0 {
			w.reportFailures()
			return
		}
		lines := w.lines
		w.lines, w.writing = nil, true
		for _, l := range lines {
			w.writeLine(l)
		}
		w.writing = false
		w.changed.Broadcast()
	}
}

// reportFailures precedes each line, and the end of the log.
func (w *Writer) reportFailures() {
	for _, s := range w.streams {
		if s.failed > 0 && w.send(s.notice(s.failed, w.failure)) {
			s.failed = 0
		}
	}
}

// writeLine counts a line that the output refuses, as a full disk does.
func (w *Writer) writeLine(l line) {
	w.reportFailures()
	s := l.of
	if !w.send(l.text) {
		s.failed += l.lost
	}
	s.size -= len(l.text)
	if s.dropped > 0 && s.size == 0 {
		s.add(s.notice(s.dropped, errLate), s.dropped)
		s.dropped = 0
	}
}

// send reports whether the output has taken a line. It releases w.mu, which the caller holds, while it writes.
func (w *Writer) send(text []byte) bool {
	w.mu.Unlock()
	defer w.mu.Lock()
	if w.torn {
		text = append([]byte{'\n'}, text...)
	}

	n, err := w.out.Write(text)
	if n > 0 {
		w.torn = err != nil && text[n-1] != '\n'
	}
	if err != nil {
		w.failure = err
	}
	return err == nil
}

// Sync waits until all lines are written, but no longer than a second: then the
// error is ErrUnread.
func (w *Writer) Sync() error {
	late := false
	timer := run.Timer(syncTime, run.EndNode, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		late = true
		w.changed.Broadcast()
	})
	defer timer.Stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.lines) > 0 || w.writing {
		if late {
			return ErrUnread
		}
		w.changed.Wait()
	}
	return nil
}

// Close is Sync, and ends the goroutine unless it still waits for a reader.
// What is written later is lost.
func (w *Writer) Close() error {
	err := w.Sync()
	w.mu.Lock()
	w.closed = true
	w.changed.Broadcast()
	w.mu.Unlock()
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), syncTime) // for the last notices
	defer cancel()
	return w.group.Wait(ctx)
}
