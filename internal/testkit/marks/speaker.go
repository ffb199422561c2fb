// Package marks lets speakers send a numbered mark in each second, as a beep or a keyframe, and finds the marks
// in recordings. It needs no other program, and few packets, so that it suits simulated clusters.
package marks

import (
	"bytes"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/thesyncim/gopus"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

const (
	// Speakers is how many have marks of their own.
	Speakers = 4
	// Tolerance is how far from its time a recording may have a mark.
	Tolerance = 200 * time.Millisecond
	// PacketTime is the length of an audio packet. A beep has two, because a recording that moves may cut one.
	PacketTime = 60 * time.Millisecond

	numbers = 8 // after so many seconds, the marks of a speaker repeat

	audioRate    = 48000
	frameSamples = audioRate / 50
	packetFrames = int(PacketTime / (20 * time.Millisecond))
	amplitude    = 0.25

	// Each track has its own size of marks, to which the network adds less than sizeStep.
	smallestSize, sizeStep = 400, 100

	videoSign = "mark"
)

// Track is the microphone or the camera of a speaker.
type Track struct {
	Speaker int
	Video   bool
}

// Mark is one that was sent, or that a recording has.
type Mark struct {
	Track
	Number int
	At     time.Time
}

// Matches reports whether two marks are the same one, at the same time.
func (m Mark) Matches(other Mark) bool {
	return m.Track == other.Track && m.Number == other.Number && m.At.Sub(other.At).Abs() <= Tolerance
}

func (t Track) size() int {
	if t.Video {
		return smallestSize + (Speakers+t.Speaker)*sizeStep
	}
	return smallestSize + t.Speaker*sizeStep
}

// Fits reports whether an encrypted packet has the size of the track's marks.
func (t Track) Fits(size int) bool { return size >= t.size() && size < t.size()+sizeStep }

// Speaker makes the sources of one participant.
type Speaker struct {
	Number int        // below Speakers
	DTX    bool       // the microphone sends few packets between its beeps
	Sent   func(Mark) // is called by the sources' goroutines
	Muted  atomic.Bool
}

// schedule returns a function that gives a track's mark once in each second. The speakers take turns.
func (s *Speaker) schedule(video bool) func() (Mark, bool) {
	var last int64
	return func() (Mark, bool) {
		now := time.Now()
		second := now.Add(-time.Duration(s.Number) * time.Second / Speakers).Unix()
		isDue := last != 0 && second != last && !s.Muted.Load()
		last = second

		m := Mark{Track{s.Number, video}, int(second % numbers), now}
		if isDue {
			s.Sent(m)
		}
		return m, isDue
	}
}

// Microphone sends nothing while the speaker is muted.
func (s *Speaker) Microphone(id string) *mediaclient.Source {
	const dtxPeriod = 7 // packets
	next, silent, all := s.schedule(false), 0, beeps()
	silence := packOpus(bytes.Repeat([]byte{0xff, 0xfe}, packetFrames), 0)
	var beep [][]byte

	source := &mediaclient.Source{ID: id, Kind: "audio", Codec: "opus", Device: "microphone", Interval: PacketTime}
	source.Video = func(int, bool) (payloads [][]byte) { // unlike Payload, it can leave a packet out
		if m, isDue := next(); isDue {
			beep, silent = all[m.Speaker*numbers+m.Number], 0
		}
		if len(beep) > 0 {
			payloads, beep = beep[:1], beep[1:]
			return payloads
		}
		if silent++; s.Muted.Load() || (s.DTX && silent%dtxPeriod != 1) {
			return nil
		}
		return [][]byte{silence}
	}
	return source
}

// Camera sends frames that have only the headers of VP8, and none while the speaker is muted.
func (s *Speaker) Camera(id string) *mediaclient.Source {
	const descriptor, keyframe, deltaFrame = "\x10", "\x10\x00\x00\x9d\x01\x2a\x40\x00\x40\x00", "\x11\x00\x00\x00"
	next := s.schedule(true)

	source := &mediaclient.Source{ID: id, Kind: "video", Codec: "VP8", Device: "camera", Interval: time.Second / 3}
	source.Video = func(_ int, key bool) [][]byte {
		switch m, isDue := next(); {
		case isDue:
			payload := append([]byte(descriptor+keyframe+videoSign), byte(m.Speaker), byte(m.Number))
			return [][]byte{append(payload, make([]byte, m.size()-len(payload))...)}
		case s.Muted.Load():
			return nil
		case key:
			return [][]byte{[]byte(descriptor + keyframe)}
		}
		return [][]byte{[]byte(descriptor + deltaFrame)}
	}
	return source
}

// hertz is the pitch of a beep, by its speaker and its number.
func hertz(beep int) float64 { return 400 + 100*float64(beep) }

// beeps has the Opus packets of each.
var beeps = sync.OnceValue(func() (packets [][][]byte) {
	for beep := range Speakers * numbers {
		frames, err := encodeTone(hertz(beep))
		if err != nil {
			panic(err) // the settings are constant
		}
		half, size := len(frames)/2, Track{Speaker: beep / numbers}.size()
		packets = append(packets, [][]byte{packOpus(frames[:half], size), packOpus(frames[half:], size)})
	}
	return packets
})

// encodeTone returns frames of equal size, without their TOC bytes.
func encodeTone(pitch float64) (frames []byte, _ error) {
	e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: audioRate, Channels: 1, Application: gopus.ApplicationLowDelay})
	if err != nil {
		return nil, err
	}
	e.SetVBR(false)
	e.SetPredictionDisabled(true) // or the first packet, decoded after silence, is too quiet to be heard alone
	if err := e.SetBitrate(28_000); err != nil {
		return nil, err
	}
	if err := e.SetBandwidth(gopus.BandwidthFullband); err != nil {
		return nil, err
	}

	pcm := make([]float32, frameSamples)
	for frame := range 2 * packetFrames {
		for i := range pcm {
			pcm[i] = float32(amplitude * math.Sin(2*math.Pi*pitch*float64(frame*frameSamples+i)/audioRate))
		}
		packet, err := e.EncodeFloat32(pcm)
		if err != nil {
			return nil, err
		}
		frames = append(frames, packet[1:]...)
	}
	return frames, nil
}

// packOpus makes one packet of packetFrames mono frames of CELT, and pads it to at least a size (RFC 6716 §3.2.5).
func packOpus(frames []byte, size int) []byte {
	const toc, padded, more = 0xfb, 0x40, 254
	padding := max(0, size-len(frames))

	packet := append([]byte{toc, padded | byte(packetFrames)}, bytes.Repeat([]byte{255}, padding/more)...)
	packet = append(append(packet, byte(padding%more)), frames...)
	return append(packet, make([]byte, padding)...)
}
