package ingest

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestProcessThatTakesNoInputIsKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{queue: make(chan []byte, 1), taken: func() {}}
		p.ctx, p.cancel = context.WithCancelCause(t.Context())
		// The source sends after an interval, and the pipe then blocks for a time.
		pass := func(interval, blocked time.Duration) error {
			time.AfterFunc(interval, func() { p.queue <- []byte{0} })
			_, err := p.Read(make([]byte, 1))
			time.Sleep(blocked)
			return errors.Join(err, context.Cause(p.ctx))
		}
		if err := errors.Join(pass(0, 5*time.Second), pass(time.Hour, 0)); err != nil {
			t.Fatalf("after a pause of ffmpeg and one of the source: %v", err)
		}
		if err := pass(0, 30*time.Second); !errors.Is(err, ffmpeg.ErrStuck) {
			t.Errorf("after 30 s: %v", err)
		}
	})
}

//fjord:soak waits for the timeout in real time
func TestStoppedProcessIsReplaced(t *testing.T) {
	program := filepath.Join(t.TempDir(), "ffmpeg")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n[ -e \"$0.ran\" ] && exec cat\n: > \"$0.ran\"\nkill -STOP $$\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	seat := seatlab.NewRoom(t).NewSource("camera").Seat
	x := transcoder{source: NewSource("camera", seat, ffmpeg.NewTranscoders(program, 1), func(err error) error { return err })}
	defer x.stop()
	output, failure := make(chan struct{}, 1), error(nil)
	read := func(r io.Reader) error {
		_, err := r.Read(make([]byte, 1))
		if err == nil {
			output <- struct{}{}
		}
		return err
	}
	wait.For(t, "another process responds", func() bool {
		if len(output) > 0 {
			return true
		}
		if x.running() {
			_ = x.write(make([]byte, 4096)) // the queue overflows
		} else if err := x.start(t.Context(), nil, nil, read); err != nil {
			failure = err
		}
		return false
	})
	if !errors.Is(failure, ffmpeg.ErrStuck) {
		t.Errorf("the reported cause is %v", failure)
	}
}
