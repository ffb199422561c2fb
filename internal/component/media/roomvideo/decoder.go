package roomvideo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
)

const (
	// maxPixels, those of 8K, bounds the memory that a forged header makes a decoder allocate.
	maxPixels = 35651584
	// restartPeriod is the least time between two processes of one tile.
	restartPeriod = time.Second
	// maxPause ends the doubling of that time after failures. Each restart costs the publisher a
	// keyframe.
	maxPause = 4 * time.Second
)

// decoder runs the ffmpeg processes of a tile, one after the other. Each starts at a keyframe and
// has one output size.
type decoder struct {
	tile     *tile
	group    *run.Group
	program  string
	codec    codec
	composer *composer
	legacy   bool // ffmpeg is older than 5.1
}

func (d *decoder) run(ctx context.Context) error {
	for pause := restartPeriod; ; {
		key, output, ok := d.tile.nextKeyFrame(ctx)
		if !ok {
			return nil
		}
		started := time.Now()
		err := d.decode(ctx, key, output)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			continue
		}
		if d.adapt(err.Error()) {
			err = nil
		}
		if d.tile.decoderFailed(err); time.Since(started) > time.Minute {
			pause = restartPeriod
		}
		run.Sleep(ctx, pause)
		pause = min(2*pause, maxPause)
	}
}

// adapt reports whether ffmpeg has refused an option that the next process can do without.
func (d *decoder) adapt(complaint string) bool {
	switch {
	case !d.legacy && strings.Contains(complaint, "Unrecognized option 'fps_mode'"):
		d.legacy = true
	case d.codec.decoder != "" && strings.Contains(complaint, "Unknown decoder"):
		d.codec.decoder = ""
	default:
		return false
	}
	return true
}

// options make ffmpeg write each frame after a line with its timestamp in milliseconds. Frames
// cannot be counted instead, because a decoder drops damaged ones.
func (d *decoder) options(s size) (input, output string) {
	if input = fmt.Sprint("-max_pixels ", maxPixels); d.codec.decoder != "" {
		input += " -c:v " + d.codec.decoder
	}
	sync := "-fps_mode"
	if d.legacy {
		sync = "-vsync"
	}
	// The padding keeps the aspect ratio if that changes without a keyframe.
	return input, fmt.Sprintf(`-map 0:v -filter_threads 1 -threads 1 %[3]s passthrough -pix_fmt yuv420p -c:v rawvideo
		-vf scale=%[1]d:%[2]d:force_original_aspect_ratio=decrease:force_divisible_by=2:flags=bilinear:out_range=tv,pad=%[1]d:%[2]d:-1:-1
		-f tee [f=mkvtimestamp_v2:flush_packets=1]pipe:1|[f=rawvideo:flush_packets=1]pipe:1`, s.width, s.height, sync)
}

// decode runs one process. It returns nil at a keyframe that needs another output size.
func (d *decoder) decode(ctx context.Context, f component.Frame, s size) error {
	loaded := d.composer.load.awaitStart(ctx, d.composer, decoding)
	defer loaded()
	zero, started := f.At, time.Now()
	ctx, kill := context.WithCancelCause(ctx)
	defer kill(nil)
	d.tile.decoderStarted(kill)
	input, output := d.options(s)
	p, err := startProcess(ctx, d.group, d.program, input, output, func(r *bufio.Reader) error {
		_, _ = r.Peek(1) // read gets the error again
		loaded()
		return d.read(ctx, r, s, zero)
	})
	if err != nil {
		return err
	}
	if _, err := p.in.Write(ffmpeg.IVFHeader(d.codec.fourCC, 0, 0)); err != nil {
		return p.failure()
	}
	for ok := true; ok; f, ok = d.tile.nextFrame(p.ctx, started) {
		parts, prefix := f.NALs, "\x00\x00\x00\x01"
		if parts == nil {
			parts, prefix = [][]byte{f.Data}, ""
		}
		if _, err := p.in.Write(ffmpeg.IVFFrame(parts, prefix, ivfTime(f.At-zero))); err != nil {
			return p.failure()
		}
	}
	if p.ctx.Err() != nil {
		return p.failure()
	}
	return p.finish()
}

func (d *decoder) read(ctx context.Context, r *bufio.Reader, s size, zero int64) error {
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return err
		}
		if line[0] == '#' {
			continue
		}
		ms, err := strconv.ParseInt(string(line[:len(line)-1]), 10, 64)
		if err != nil {
			return fmt.Errorf("%.20q is not a timestamp", line)
		}
		m := d.tile.buffer(s)
		if _, err := io.ReadFull(r, m.pixels); err != nil {
			return err
		}
		m.at = zero + ms*int64(time.Millisecond)
		d.tile.deliver(ctx, m)
		d.composer.load.yield(ctx, d.composer) // ffmpeg blocks while its output is not read
	}
}
