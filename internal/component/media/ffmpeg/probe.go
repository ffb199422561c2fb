package ffmpeg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// resultWait is how long a request waits for the first result, and probeLimit how long a test may take.
	resultWait, probeLimit = time.Second, 30 * time.Second
	// probePeriod applies while there is a fault, because the operator may replace the program.
	probePeriod = time.Minute
)

// Faults are what a program cannot do.
type Faults struct {
	Encoder  error    // why it does not encode H.264
	Decoders []string // those of the rooms' codecs that it lacks
}

// Probe tests a program. Any goroutine may use it.
type Probe struct {
	program string
	faults  atomic.Pointer[Faults]
	known   chan struct{} // closed at the first result
}

// NewProbe tests nothing before Run.
func NewProbe(program string) *Probe { return &Probe{program: program, known: make(chan struct{})} }

// Run tests the program until it passes or ctx is done, and logs its first faults.
func (p *Probe) Run(ctx context.Context, log *slog.Logger) {
	for ctx.Err() == nil {
		limited, cancel := context.WithTimeout(ctx, probeLimit)
		found := Faults{Encoder: p.encode(limited), Decoders: p.missingDecoders(limited)}
		cancel()
		passed := found.Encoder == nil && found.Decoders == nil
		if p.faults.Swap(&found) == nil {
			close(p.known)
			if !passed {
				log.WarnContext(ctx, "ffmpeg is incomplete, so recordings, streams and transcoded sources may lack video", "encoder_fault", found.Encoder, "missing_decoders", found.Decoders)
			}
		}
		if passed {
			return
		}
		run.Sleep(ctx, probePeriod)
	}
}

// Faults returns the latest result. There are none for a nil Probe, or before the program has responded.
func (p *Probe) Faults() Faults {
	if p == nil {
		return Faults{}
	}
	select {
	case <-p.known:
		return *p.faults.Load()
	case <-time.After(resultWait):
		return Faults{}
	}
}

// encode gives the program one frame, in the formats that components use.
func (p *Probe) encode(ctx context.Context) error {
	const side = 16
	command := Command(ctx, p.program, strings.Fields("-f ivf -i pipe:0 -c:v libx264 -profile:v baseline -preset superfast -f flv pipe:1")...)
	command.Stdin, command.WaitDelay = bytes.NewReader(slices.Concat(IVFHeader("I420", side, side), IVFFrame([][]byte{make([]byte, side*side*3/2)}, "", 0))), time.Second
	err := command.Run()
	exit, exited := errors.AsType[*exec.ExitError](err)
	if err == nil || ctx.Err() != nil || errors.Is(err, exec.ErrWaitDelay) || exited && !exit.Exited() { // a signal proves nothing
		return nil
	}
	return fmt.Errorf("ffmpeg cannot encode H.264 with libx264: %s", cmp.Or(command.Complaint(), err.Error()))
}

func (p *Probe) missingDecoders(ctx context.Context) (missing []string) {
	command := Command(ctx, p.program, "-decoders")
	command.WaitDelay = time.Second
	list, err := command.Output()
	if err != nil {
		return nil
	}
	for _, codec := range []string{"h264", "vp8"} { // a line names the codec of a decoder that has another name
		if !bytes.Contains(list, []byte(" "+codec+" ")) && !bytes.Contains(list, []byte("(codec "+codec+")")) {
			missing = append(missing, codec)
		}
	}
	return missing
}
