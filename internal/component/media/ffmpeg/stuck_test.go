package ffmpeg

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyALongWaitForOutputKills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		output := &LimitedOutput{Pipe: r, Kill: func(err error) { _ = w.CloseWithError(err) }}
		readAfter := func(pause time.Duration) error {
			defer time.AfterFunc(pause, func() { _, _ = w.Write([]byte{0}) }).Stop()
			_, err := output.Read(make([]byte, 1))
			return err
		}
		err := readAfter(5 * time.Second)
		time.Sleep(time.Hour) // the reader's own pause
		output.Unlimited = true
		if err = errors.Join(err, readAfter(time.Hour)); err != nil {
			t.Fatal(err)
		}
		output.Unlimited = false
		if err = readAfter(30 * time.Second); !errors.Is(err, ErrStuck) {
			t.Errorf("after 30 s without output: %v", err)
		}
	})
}
