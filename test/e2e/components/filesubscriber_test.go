//go:build e2e

package components

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/pion/rtp/codecs"

	core "github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/file"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// fileSubscriber is an endpoint in the process of the test. Unlike a WebRTC client, it is
// subscribed before the first packet, so a test can require every frame.
type fileSubscriber struct {
	video, audio subscription
	properties   map[string]any

	mu       sync.Mutex
	problems []string
}

// subscription collects the packets of a track.
type subscription struct {
	track   *sfu.Track
	packets []received
	arrived func(count int)
}

type received struct {
	at      float64 // seconds on the clock that sender reports give both tracks
	payload []byte
	marker  bool
}

func (s *fileSubscriber) Info() sfu.EndpointInfo {
	return sfu.EndpointInfo{ID: "subscriber", Type: "recording"}
}
func (s *fileSubscriber) Evicted(error) {}

// Notify subscribes at once, which takes only the lock of the track, not that of the room.
func (s *fileSubscriber) Notify(n sfu.Notice) {
	published, _ := n.(sfu.TracksPublished)
	for _, track := range published.Tracks {
		sub := &s.audio
		if track.Kind() == sfu.Video {
			sub = &s.video
		}
		sub.track = track
		track.Subscribe(sub)
	}
}

func (s *subscription) Ended() {}

func (s *subscription) Forward(_ int, batch []*rtp.Packet) {
	clock := s.track.Variants()[0].Clock()
	for _, p := range batch {
		at := float64(clock.At)/1e9 + float64(int32(p.Timestamp-clock.Timestamp))/float64(s.track.Config().ClockRate)
		s.packets = append(s.packets, received{at, bytes.Clone(p.Payload()), p.Marker})
	}
	if s.arrived != nil {
		s.arrived(len(s.packets))
	}
}

// playFile checks and runs a file component until it ends, or until so many audio packets have arrived.
func playFile(t *testing.T, kind file.Kind, options core.Options, audioPackets int) *fileSubscriber {
	t.Helper()
	s := &fileSubscriber{}
	var err error
	if s.properties, err = kind.Check(options); err != nil {
		t.Fatal(err)
	}
	room, err := sfupeer.NewLab(t).Engine.NewRoom(sfu.RoomOptions{ID: "cinema"})
	if err != nil {
		t.Fatal(err)
	}
	if err := room.AddEndpoint(s); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	s.audio.arrived = func(count int) {
		if count == audioPackets {
			cancel()
		}
	}
	seat := core.NewSeat(core.SeatOptions{ID: "file", Type: "file", Set: func(name string, v any) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if name == "problem" && v != nil {
			s.problems = append(s.problems, fmt.Sprint(v))
		}
	}})
	if err := seat.Run(ctx, room, kind, options); err != nil {
		t.Fatal(err)
	}
	return s
}

// decodedFrame is a video frame of a numberedVideo.
type decodedFrame struct {
	number int
	at     float64
}

// numberedVideo is an input of ffmpeg whose frames show their number as their brightness.
func numberedVideo(rate string, seconds float64) string {
	return fmt.Sprintf("-f lavfi -i color=size=64x48:rate=%s:duration=%v,format=yuv420p,geq=lum=20+5*N:cb=128:cr=128 ", rate, seconds)
}

// frames decodes the video with ffmpeg, which must find no fault.
func (s *subscription) frames(t *testing.T) (frames []decodedFrame) {
	t.Helper()
	codec := s.track.Config().Codec
	depacketizer := map[string]interface{ Unmarshal([]byte) ([]byte, error) }{
		"H264": &codecs.H264Packet{}, "VP8": &codecs.VP8Packet{}, "VP9": &codecs.VP9Packet{},
	}[codec]
	var stream, frame []byte
	format := "h264"
	if codec != "H264" {
		format, stream = "ivf", []byte("DKIF\x00\x00\x20\x00"+codec+"0\x40\x00\x30\x00\x1e\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00")
	}
	for _, p := range s.packets {
		data, err := depacketizer.Unmarshal(p.payload)
		if err != nil {
			t.Fatal(err)
		}
		if frame = append(frame, data...); !p.marker {
			continue
		}
		if format == "ivf" {
			stream = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(stream, uint32(len(frame))), uint64(len(frames)))
		}
		stream, frame, frames = append(stream, frame...), nil, append(frames, decodedFrame{at: p.at})
	}
	name := filepath.Join(t.TempDir(), "video")
	if err := os.WriteFile(name, stream, 0o600); err != nil {
		t.Fatal(err)
	}
	pixels := tool(t, "ffmpeg", "-f", format, "-i", name, "-vf", "crop=2:2", "-fps_mode", "passthrough", "-pix_fmt", "yuv420p", "-f", "rawvideo", "-")
	const frameSize = 6
	if len(pixels) != len(frames)*frameSize {
		t.Fatalf("%d of %d frames decode", len(pixels)/frameSize, len(frames))
	}
	for i := range frames {
		frames[i].number = int(math.Round((float64(pixels[i*frameSize]) - 20) / 5))
	}
	return frames
}

// toneStart is when the 1 kHz of lateTone begins, in seconds.
const toneStart = 0.6

// lateTone is an input of ffmpeg that is silent until toneStart.
func lateTone(rate int, seconds float64) string {
	return fmt.Sprintf(`-f lavfi -i aevalsrc=0.5*sin(2000*PI*t)*gte(t\,%v):s=%d:d=%v `, toneStart, rate, seconds)
}

// tones decodes the audio. It returns when each tone begins, and how long all of them last,
// which it counts in periods of 1 kHz.
func (s *subscription) tones(t *testing.T) (starts []float64, seconds float64) {
	t.Helper()
	decoder, err := sound.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	// Silence counts decoded samples, not time: after a gap, the decoder first fades out the previous tone.
	high, silence := false, math.Inf(1)
	for _, p := range s.packets {
		pcm, err := decoder.Decode(p.payload)
		if err != nil {
			t.Fatal(err)
		}
		for i, samples := range slices.Collect(slices.Chunk(pcm, 2)) {
			if silence += 1.0 / sound.Rate; !high && samples[0] > 0.08 {
				if silence > toneStart/2 {
					starts = append(starts, p.at+float64(i)/sound.Rate)
				}
				high, silence, seconds = true, 0, seconds+0.001
			}
			high = high && samples[0] > -0.08
		}
	}
	return starts, seconds
}
