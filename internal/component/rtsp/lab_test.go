package rtsp

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os/exec"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/pion/rtp/codecs"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// together runs a subtest beside the others. These tests mostly wait for a camera, so the
// limit of t.Parallel would only make them slow.
func together(t *testing.T) (run func(name string, test func(*testing.T)), done func()) {
	finished := make(chan struct{})
	slots, count := make(chan struct{}, 8), 0
	return func(name string, test func(*testing.T)) {
			count++
			go func() {
				defer func() { finished <- struct{}{} }()
				slots <- struct{}{}
				defer func() { <-slots }()
				t.Run(name, test)
			}()
		}, func() {
			for range count {
				<-finished
			}
		}
}

func runFFmpeg(t *testing.T, input []byte, args string) []byte {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	var log bytes.Buffer
	command := exec.Command("ffmpeg", strings.Fields("-v error "+args)...)
	command.Stdin, command.Stderr = bytes.NewReader(input), &log
	output, err := command.Output()
	if err != nil || log.Len() > 0 {
		t.Fatalf("ffmpeg %s: %v: %s", args, err, &log)
	}
	return output
}

// encode makes 40 frames with a keyframe every 10, unless options say otherwise.
func encode(t *testing.T, options string) (frames [][][]byte) {
	t.Helper()
	stream := testkit.EncodeClip(t, strings.Fields("-f lavfi -i testsrc2=320x240:r=25 -frames:v 40 -c:v libx264 -preset veryfast -pix_fmt yuv420p -bf 0 -g 10 -sc_threshold 0 -threads 1 "+options+" -f h264 -")...)
	for units := accessunit.NewAnnexB(bytes.NewReader(stream)); ; {
		unit, err := units.Next()
		if err != nil {
			return frames
		}
		frames = append(frames, unit)
	}
}

// lab is a room with a camera and a subscriber.
type lab struct {
	*seatlab.Component
	t      *testing.T
	viewer *component.Seat
}

func withFFmpeg(limit int) Kind { return Kind{Transcoders: ffmpeg.NewTranscoders("ffmpeg", limit)} }

func watch(t *testing.T, k Kind, uri string, options component.Options) *lab {
	t.Helper()
	room := seatlab.NewRoom(t)
	o := component.Options{"sourceUri": uri, "reconnectDelay": 200, "rtpPort": 0}
	maps.Copy(o, options)
	return &lab{t: t, viewer: room.NewSource("viewer").Seat, Component: room.Start("camera", k, o)}
}

// read passes the camera's packets of a kind to take, until that returns false.
func (l *lab) read(kind sfu.Kind, take func(sfu.Media) bool) {
	l.t.Helper()
	var track *sfu.Track
	if _, ok := wait.Poll(func() bool {
		tracks, _ := l.viewer.Tracks()
		for _, candidate := range tracks {
			if candidate.Kind() == kind {
				track = candidate
			}
		}
		return track != nil
	}); !ok {
		l.t.Fatalf("no track; problem: %v", l.Property("problem"))
	}
	tap := track.Tap(sfu.TapOptions{Packets: 1 << 16})
	defer tap.Close()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	for {
		media, err := tap.Read(ctx)
		if err != nil {
			l.t.Fatalf("%v; problem: %v", err, l.Property("problem"))
		}
		for _, m := range media {
			if !take(m) {
				return
			}
		}
	}
}

// decodes receives so many consecutive frames, and checks that ffmpeg decodes each without an
// error. It returns the steps between their timestamps.
func (l *lab) decodes(count int) (steps []int32) {
	l.t.Helper()
	var stream []byte
	var timestamps []uint32
	var depacketizer codecs.H264Packet
	l.read(sfu.Video, func(m sfu.Media) bool {
		if m.Fresh {
			stream, timestamps, depacketizer = nil, nil, codecs.H264Packet{}
		}
		data, err := depacketizer.Unmarshal(m.Packet.Payload())
		if err != nil {
			l.t.Fatal(err)
		}
		if stream = append(stream, data...); m.Packet.Marker {
			timestamps = append(timestamps, m.Packet.Timestamp)
		}
		return len(timestamps) < count
	})
	report := runFFmpeg(l.t, stream, "-err_detect explode -f h264 -i - -f framecrc -")
	if decoded := bytes.Count(report, []byte("\n0,")); decoded != count {
		l.t.Errorf("ffmpeg decodes %d of %d frames", decoded, count)
	}
	for i := 1; i < count; i++ {
		if steps = append(steps, int32(timestamps[i]-timestamps[i-1])); steps[i-1] <= 0 {
			l.t.Fatalf("timestamps do not increase: %v", timestamps)
		}
	}
	return steps
}

// hears waits for half a second of a 700 Hz tone.
func (l *lab) hears() {
	l.t.Helper()
	decoder, err := sound.NewDecoder()
	if err != nil {
		l.t.Fatal(err)
	}
	samples, periods, high := 0, 0, false
	l.read(sfu.Audio, func(m sfu.Media) bool {
		pcm, err := decoder.Decode(m.Packet.Payload())
		if err != nil {
			l.t.Fatal(err)
		}
		for i := 0; i < len(pcm); i += 2 {
			if samples++; !high && pcm[i] > 0.02 {
				high, periods = true, periods+1
			} else if pcm[i] < -0.02 {
				high = false
			}
		}
		if samples < sound.Rate/2 {
			return true
		}
		hertz := periods * sound.Rate / samples
		samples, periods = 0, 0
		return hertz < 680 || hertz > 720
	})
}

// says waits for a problem with a text, and returns the whole problem.
func (l *lab) says(text string) (problem string) {
	l.t.Helper()
	if _, ok := wait.Poll(func() bool {
		problem = fmt.Sprint(l.Property("problem"))
		return strings.Contains(problem, text)
	}); !ok {
		l.t.Fatalf("the problem is %q, want %q", problem, text)
	}
	return problem
}

// healthy waits until there is no problem, and checks the property "transcoding".
func (l *lab) healthy(transcoding bool) {
	l.t.Helper()
	l.says("<nil>")
	if got := l.Property("transcoding"); (got == true) != transcoding {
		l.t.Errorf("transcoding is %v", got)
	}
}
