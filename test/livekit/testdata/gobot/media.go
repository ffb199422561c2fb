package main

import (
	"bytes"
	"context"
	"math"
	"sync"
	"time"

	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"
	"github.com/thesyncim/gopus"
	"golang.org/x/image/vp8"
)

const (
	rate      = 8000
	frameSize = rate / 50
)

// tone repeats the Opus frames of a pitch that is a multiple of 50 Hz, and so fits into each frame.
type tone struct {
	lksdk.BaseSampleProvider
	frames [][]byte
	next   int
}

func newTone(pitch int) (*tone, error) {
	encoder, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: 48000, Channels: 1, Application: gopus.ApplicationAudio})
	if err != nil {
		return nil, err
	}
	samples, t := make([]float32, 960), &tone{}
	for i := range samples {
		samples[i] = float32(0.3 * math.Sin(2*math.Pi*float64(pitch*i)/48000))
	}
	for range 30 {
		frame := make([]byte, 1500)
		n, err := encoder.Encode(samples, frame)
		if err != nil {
			return nil, err
		}
		t.frames = append(t.frames, frame[:n])
	}
	t.frames = t.frames[10:] // the encoder has settled
	return t, nil
}

// NextSample implements lksdk.SampleProvider.
func (t *tone) NextSample(context.Context) (media.Sample, error) {
	t.next++
	return media.Sample{Data: t.frames[t.next%len(t.frames)], Duration: 20 * time.Millisecond}, nil
}

// reading is the pitch or the label that a track has had last. See test/browser/livekit/observation.js.
type reading struct {
	mu    sync.Mutex
	value int
	at    time.Time
}

func (r *reading) recent() int {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.at) > time.Second {
		return 0
	}
	return r.value
}

func (r *reading) decode(track *webrtc.TrackRemote, requestKeyframe func()) {
	read := labelReader(requestKeyframe)
	if track.Kind() == webrtc.RTPCodecTypeAudio {
		read = pitchReader()
	}
	for {
		packet, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		if len(packet.Payload) == 0 {
			continue
		}
		if value := read(packet); value != 0 {
			r.mu.Lock()
			r.value, r.at = value, time.Now()
			r.mu.Unlock()
		}
	}
}

// pitchReader returns a pitch, in steps of 50 Hz, once several frames in a row have had it.
func pitchReader() func(*rtp.Packet) int {
	decoder, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(rate, 1))
	if err != nil {
		panic(err)
	}
	samples := make([]float32, 6*frameSize)
	var last float32
	var pitch, repeats int
	return func(packet *rtp.Packet) int {
		n, err := decoder.Decode(packet.Payload, samples)
		if err != nil || n == 0 {
			return 0
		}
		rises := 0
		for _, sample := range samples[:n] {
			if last < 0 && sample > 0.02 {
				rises++
			}
			if math.Abs(float64(sample)) > 0.02 {
				last = sample
			}
		}
		if repeats++; rises*rate/n != pitch {
			pitch, repeats = rises*rate/n, 0
		}
		if repeats < 4 {
			return 0
		}
		return pitch
	}
}

// labelReader returns the label of the last VP8 keyframe, because Go has no decoder for other frames.
// Like a decoder, it requests a keyframe if the first one was lost.
func labelReader(requestKeyframe func()) func(*rtp.Packet) int {
	label, packets := 0, 0
	return func(packet *rtp.Packet) int {
		if packets++; label == 0 && packets%5 == 0 {
			requestKeyframe()
		}
		var header codecs.VP8Packet
		frame, err := header.Unmarshal(packet.Payload)
		if err != nil || header.S == 0 || len(frame) == 0 || frame[0]&1 != 0 {
			return label
		}
		decoder := vp8.NewDecoder()
		decoder.Init(bytes.NewReader(frame), len(frame)) // a small, plain frame fits into one packet
		if _, err = decoder.DecodeFrameHeader(); err != nil {
			return 0
		}
		picture, err := decoder.DecodeFrame()
		if err != nil {
			return 0
		}
		red, green, blue, _ := picture.At(picture.Rect.Dx()/4, picture.Rect.Dy()/2).RGBA()
		label = 0
		for _, level := range []uint32{red, green, blue} { // video has the levels 16 to 235
			label = 4*label + int(math.Round((float64(level>>8)-16)/73))
		}
		return label
	}
}
