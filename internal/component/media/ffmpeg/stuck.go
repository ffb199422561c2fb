package ffmpeg

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// StuckAfter is how long ffmpeg may keep a pipe waiting. Audio at 16 kbit/s first needs half a minute to
// fill the pipe, and a process is to be replaced within a minute.
const StuckAfter = 25 * time.Second

// ErrStuck is why Limit has killed a process.
var ErrStuck = errors.New("ffmpeg does not respond")

// Limit bounds a wait for a process. It calls kill with ErrStuck, unless stop is called in time.
func Limit(kill context.CancelCauseFunc) (stop func()) {
	return run.AfterFunc(StuckAfter, kill, func() { kill(ErrStuck) })
}

// LimitedOutput applies Limit to each read from a process whose input is always available.
type LimitedOutput struct {
	Pipe io.Reader
	Kill context.CancelCauseFunc
	// Unlimited suspends the limit.
	Unlimited bool
}

// Read implements io.Reader.
func (o *LimitedOutput) Read(b []byte) (int, error) {
	if !o.Unlimited {
		defer Limit(o.Kill)()
	}
	return o.Pipe.Read(b)
}
