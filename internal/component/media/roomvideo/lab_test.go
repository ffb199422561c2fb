package roomvideo

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/sfu"
)

const (
	limit       = 2 * seatlab.Limit
	framePeriod = 200 * time.Millisecond
)

func runFFmpeg(t *testing.T, input []byte, args string) []byte {
	t.Helper()
	var log strings.Builder
	cmd := exec.Command("ffmpeg", strings.Fields("-v error "+args)...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &log
	out, err := cmd.Output()
	if err != nil || log.Len() > 0 {
		t.Fatalf("ffmpeg %s: %v\n%s", args, err, log.String())
	}
	return out
}

// clip encodes count frames at 5 fps, of which only the first is a keyframe. graph is a color and
// what may follow it in a filter graph.
func clip(t *testing.T, codec, graph string, count int) (frames [][]byte) {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	data := testkit.EncodeClip(t, strings.Fields(fmt.Sprintf("-f lavfi -i color=r=5:s=96x54:c=%s -frames:v %d -pix_fmt yuv420p -threads 1 -g 9999 -c:v %s -", graph, count, map[string]string{
		"H264": "libx264 -tune zerolatency -sc_threshold 0 -x264-params aud=1 -f h264",
		"H265": "libx265 -preset ultrafast -tune zerolatency -x265-params aud=1:scenecut=0:log-level=none -f hevc",
		"VP8":  "libvpx -deadline realtime -keyint_min 9999 -f ivf",
		"VP9":  "libvpx-vp9 -deadline realtime -cpu-used 8 -lag-in-frames 0 -keyint_min 9999 -f ivf",
		"AV1":  "libaom-av1 -usage realtime -cpu-used 8 -lag-in-frames 0 -keyint_min 9999 -f ivf",
	}[codec]))...)
	if delimiter := map[string]string{"H264": "\x00\x00\x00\x01\x09", "H265": "\x00\x00\x00\x01\x46"}[codec]; delimiter != "" {
		for _, frame := range bytes.Split(data, []byte(delimiter))[1:] {
			frames = append(frames, frame[bytes.Index(frame, []byte{0, 0, 1}):])
		}
		return frames
	}
	for data = data[32:]; len(data) > 0; {
		end := 12 + binary.LittleEndian.Uint32(data)
		frames, data = append(frames, data[12:end]), data[end:]
	}
	return frames
}

// kindFunc is a component.
type kindFunc func(context.Context, *component.Seat) error

func (kindFunc) Check(component.Options) (map[string]any, error) { return nil, nil }

func (k kindFunc) Run(ctx context.Context, s *component.Seat, _ component.Options) error {
	return k(ctx, s)
}

// camera publishes a clip in real time. It repeats the clip, and starts it again when a keyframe
// is requested, unless it is deaf.
type camera struct {
	codec  string
	screen bool
	deaf   bool

	frames    atomic.Pointer[[][]byte]
	requested atomic.Bool
	*seatlab.Component
}

// play changes the clip, as a switch of the simulcast layer does.
func (c *camera) play(frames [][]byte) { c.frames.Store(&frames) }

func (c *camera) start(room *seatlab.Room, id string, frames [][]byte) *camera {
	c.play(frames)
	c.Component = room.Start(id, kindFunc(c.run), nil)
	return c
}

func (c *camera) run(ctx context.Context, s *component.Seat) error {
	config := sfu.TrackConfig{Kind: sfu.Video, Codec: c.codec, ClockRate: 90000, KeyFrame: func(int) { c.requested.Store(!c.deaf) }}
	if c.screen {
		config.Metadata = map[string]any{"type": "screenshare"}
	}
	feed, err := s.Publish(config)
	if err != nil {
		return err
	}
	payloader := map[string]rtp.Payloader{
		"H264": &codecs.H264Payloader{}, "H265": &codecs.H265Payloader{}, "VP8": &codecs.VP8Payloader{}, "VP9": &codecs.VP9Payloader{}, "AV1": &codecs.AV1Payloader{},
	}[c.codec]
	zero, tick := s.Now(), time.NewTicker(framePeriod)
	defer tick.Stop()
	feed.SetSampled(0, zero)
	var playing *[][]byte
	for next := 0; ; next++ {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if c.deaf && feed.Track().Subscribers() == 0 {
			continue // its only keyframe is for the first subscriber
		}
		if frames := c.frames.Load(); c.requested.Swap(false) || frames != playing || next == len(*frames) {
			playing, next = frames, 0
		}
		payloads, timestamp := payloader.Payload(1200, (*playing)[next]), uint32((s.Now()-zero)/1e6*90)
		for i, payload := range payloads {
			if err := feed.Write(payload, timestamp, i == len(payloads)-1); err != nil {
				return err
			}
		}
	}
}

// output collects emitted frames, and decodes them with ffmpeg.
type output struct {
	t *testing.T
	*seatlab.Component

	mu      sync.Mutex
	units   [][][]byte
	times   []int64
	decoded []thumbnail
}

func startOutput(t *testing.T, room *seatlab.Room, o Options) *output {
	out := &output{t: t}
	out.Component = room.Start("output", kindFunc(func(ctx context.Context, s *component.Seat) error {
		o.Problems, o.Emit = component.NewProblems(s), out.emit
		return Run(ctx, s, o)
	}), nil)
	return out
}

func (o *output) emit(unit [][]byte, at int64) (bool, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if n := len(o.times); n > 0 && at <= o.times[n-1] {
		o.t.Errorf("frame %d goes back in time", n)
	}
	o.units, o.times = append(o.units, unit), append(o.times, at)
	return false, nil
}

// thumbnail is a decoded frame, reduced to 64x36 pixels.
type thumbnail struct {
	at     int64
	size   size // of the frame
	colors map[string]int
}

const thumbnailPixels = 64 * 36

// shows reports whether the frame has areas of all the colors.
func (f thumbnail) shows(colors ...string) bool {
	return !slices.ContainsFunc(colors, func(c string) bool { return f.colors[c] < 8 })
}

func (f thumbnail) is(color string) bool { return f.colors[color] > thumbnailPixels*9/10 }

// frames decodes all that has been emitted.
func (o *output) frames() []thumbnail {
	o.t.Helper()
	o.mu.Lock()
	units, times := o.units, o.times
	o.mu.Unlock()
	if len(units) == len(o.decoded) {
		return o.decoded
	}
	first := len(o.decoded)
	for first > 0 && !h264.IsRandomAccess(units[first]) {
		first--
	}
	data, err := h264.AnnexB(slices.Concat(units[first:]...)).Marshal()
	if err != nil {
		o.t.Fatal(err)
	}
	pixels := runFFmpeg(o.t, data, "-threads 1 -probesize 32 -f h264 -i - -vf scale=64:36:flags=neighbor -fps_mode passthrough -enc_time_base 1:90000 -bsf:v setts=ts=N -pix_fmt rgb24 -f rawvideo -")
	if len(pixels) != (len(units)-first)*thumbnailPixels*3 {
		o.t.Fatalf("%d of %d frames decode", len(pixels)/thumbnailPixels/3, len(units)-first)
	}
	o.decoded = o.decoded[:first]
	var s size
	for frame := range slices.Chunk(pixels, thumbnailPixels*3) {
		i := len(o.decoded)
		if h264.IsRandomAccess(units[i]) {
			s = h264Size(component.Frame{NALs: units[i]})
		}
		f := thumbnail{times[i], s, map[string]int{}}
		for p := range slices.Chunk(frame, 3) {
			f.colors[[]string{"black", "blue", "lime", "cyan", "red", "magenta", "yellow", "white"}[p[0]>>7<<2|p[1]>>7<<1|p[2]>>7]]++
		}
		o.decoded = append(o.decoded, f)
	}
	return o.decoded
}

// until waits for the decoded frames to meet a condition.
func (o *output) until(what string, condition func([]thumbnail) bool) {
	o.t.Helper()
	testkit.Within(o.t, limit, what, func() bool {
		time.Sleep(time.Second) // each attempt runs ffmpeg
		return condition(o.frames())
	})
}

// await waits for a frame that is emitted from now on.
func (o *output) await(what string, condition func(thumbnail) bool) {
	o.t.Helper()
	o.mu.Lock()
	first := len(o.units)
	o.mu.Unlock()
	o.until(what, func(frames []thumbnail) bool { return slices.ContainsFunc(frames[first:], condition) })
}

func (o *output) awaitColors(colors ...string) {
	o.t.Helper()
	o.await(fmt.Sprint("a frame shows ", colors), func(f thumbnail) bool { return f.shows(colors...) })
}

func (o *output) awaitProblem(text string) {
	o.t.Helper()
	testkit.Within(o.t, limit, "the problem says "+text, func() bool { return strings.Contains(fmt.Sprint(o.Property("problem")), text) })
}

// script makes a program that stands in for ffmpeg. A child writes the file: a descriptor of this
// process could leak into a concurrent fork, and make the file busy.
func script(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "ffmpeg")
	write := exec.Command("sh", "-c", `cat > "$0" && chmod +x "$0"`, name)
	write.Stdin, write.Stderr = strings.NewReader("#!/bin/bash\n"+text+"\n"), os.Stderr
	if err := write.Run(); err != nil {
		t.Fatal(err)
	}
	return name
}
