package marks

import (
	"math"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/thesyncim/gopus"

	"github.com/fjord-media/fjord/internal/component/media/sound"
)

const (
	// HearingRate is the sample rate that Hear takes, in Hz.
	HearingRate = 8000
	// silentSize is the size up to which a packet has no beep, so that decoding it would only take time.
	silentSize = 20
	aacSamples = 1024
)

// Hear finds the beeps in mono audio that begins at a time.
func Hear(pcm []int16, began time.Time) (found []Mark) {
	const window, loud = HearingRate / 50, amplitude * math.MaxInt16 / 2
	var lastHeard [Speakers * numbers]time.Time

	for i := 0; i+window <= len(pcm); i += window {
		samples, at := pcm[i:i+window], began.Add(time.Duration(i)*time.Second/HearingRate)
		if slices.Max(samples) < int16(math.Floor(loud)) {
			continue
		}

		for beep := range lastHeard {
			// The edge of a beep also reaches the next pitches.
			own := level(samples, hertz(beep))
			if own < loud || own < level(samples, hertz(beep-1)) || own < level(samples, hertz(beep+1)) {
				continue
			}
			if at.Sub(lastHeard[beep]) > Tolerance/2 {
				found = append(found, Beep(hertz(beep), at))
			}
			lastHeard[beep] = at
		}
	}
	return found
}

// Beep is the mark whose pitch is nearest to one in Hz.
func Beep(pitch float64, at time.Time) Mark {
	beep := int(math.Round((pitch - hertz(0)) / (hertz(1) - hertz(0))))
	return Mark{Track{Speaker: beep / numbers}, beep % numbers, at}
}

// level is the amplitude of a pitch, by Goertzel's algorithm.
func level(samples []int16, pitch float64) float64 {
	factor := 2 * math.Cos(2*math.Pi*pitch/HearingRate)
	var a, b float64
	for _, s := range samples {
		a, b = float64(s)+factor*a-b, a
	}
	return 2 * math.Sqrt(a*a+b*b-factor*a*b) / float64(len(samples))
}

// ear decodes the packets of one track, and lays them end to end, as players do that ignore timestamps.
type ear struct {
	opus    *gopus.Decoder
	aac     func(unit []byte) ([]int16, error)
	skipped []byte // the packet of Opus before the next, if it was not decoded
	buffer  []int16
	pcm     []int16 // at HearingRate
	samples int     // at audioRate
}

func newEar() (*ear, error) {
	config := gopus.DefaultDecoderConfig(audioRate, 1)
	decoder, err := gopus.NewDecoder(config)
	if err != nil {
		return nil, err
	}

	aac, err := sound.NewAACDecoder(&mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: audioRate, ChannelConfig: 2})
	return &ear{opus: decoder, aac: aac, buffer: make([]int16, config.MaxPacketSamples)}, err
}

func (e *ear) addOpus(packet []byte) error {
	samples := int(opus.PacketDuration2(packet))
	if len(packet) <= silentSize {
		e.skipped = packet
		e.add(nil, samples)
		return nil
	}

	// A mix codes its energy relative to the silence before it. Without that, a beep begins with a burst
	// in other pitches. A speaker's own beeps were encoded without any.
	if isMix := samples != packetFrames*frameSamples; isMix && e.skipped != nil {
		if _, err := e.opus.DecodeInt16(e.skipped, e.buffer); err != nil {
			return err
		}
	}
	e.skipped = nil

	n, err := e.opus.DecodeInt16(packet, e.buffer)
	e.add(e.buffer[:n], n)
	return err
}

func (e *ear) addAAC(unit []byte) error {
	if len(unit) <= silentSize {
		e.add(nil, aacSamples)
		return nil
	}

	pcm, err := e.aac(unit)
	e.add(pcm, aacSamples)
	return err
}

// add takes the first channel of interleaved audio, or silence for none. No beep is so high that it needs a filter.
func (e *ear) add(pcm []int16, samples int) {
	const step = audioRate / HearingRate
	for i := len(e.pcm)*step - e.samples; i < samples; i += step {
		var value int16
		if len(pcm) > 0 {
			value = pcm[i*(len(pcm)/samples)]
		}
		e.pcm = append(e.pcm, value)
	}
	e.samples += samples
}
