package sound

import (
	"fmt"
	"slices"

	"github.com/thesyncim/gopus"
)

// NewMonoDecoder makes a Decoder for one channel at a rate of Opus, whatever the packets have.
func NewMonoDecoder(rate int) (*Decoder, error) { return newDecoder(rate, 1) }

// LiveEncoder encodes one channel for a conversation, with the least delay that Opus has.
type LiveEncoder struct {
	opus   *gopus.Encoder
	packet []byte
	silent int // consecutive frames of zeros
}

// SilentPacket is 20 ms of silence.
const SilentPacket = "\xf8\xff\xfe"

// transientComplexity is the least complexity at which Opus detects transients.
const transientComplexity = 1

// settlingFrames of silence empty the encoder's overlap and filters.
const settlingFrames = 3

// liveBitrate is limited by a listener on 200 kbit/s with 5 % loss, who gets two redundant copies of each packet.
// Above 40 kbit/s those no longer fit. Two phones, which send all the time, fit with one copy up to 32 kbit/s.
func liveBitrate(rate int) int {
	switch {
	case rate < 16_000:
		return 32_000
	case rate < 48_000:
		return 40_000
	}
	return 48_000
}

// NewLiveEncoder makes one for a rate of Opus. It spends bits to save CPU: the speech mode needs
// half the bitrate, but takes twice the time.
func NewLiveEncoder(rate int) (*LiveEncoder, error) {
	e, err := gopus.NewEncoder(gopus.EncoderConfig{SampleRate: rate, Channels: 1, Application: gopus.ApplicationLowDelay})
	if err == nil {
		err = e.SetBitrate(liveBitrate(rate))
	}
	if err == nil {
		err = e.SetComplexity(transientComplexity)
	}
	if err != nil {
		return nil, fmt.Errorf("opus: %w", err)
	}
	return &LiveEncoder{opus: e, packet: make([]byte, 1000)}, nil
}

// Economize trades the detection of transients for a fifth of the encoder's CPU time.
func (e *LiveEncoder) Economize(on bool) {
	complexity := transientComplexity
	if on {
		complexity = 0
	}
	if complexity != e.opus.Complexity() {
		_ = e.opus.SetComplexity(complexity) // both values are valid
	}
}

// Encode turns 20 ms into a packet, which is valid until the next call.
func (e *LiveEncoder) Encode(pcm []float32) ([]byte, error) {
	if e.silent++; slices.ContainsFunc(pcm, func(v float32) bool { return v != 0 }) {
		e.silent = 0
	}
	if e.silent > settlingFrames {
		return append(e.packet[:0], SilentPacket...), nil
	}
	n, err := e.opus.Encode(pcm, e.packet)
	if err != nil {
		return nil, fmt.Errorf("opus: %w", err)
	}
	return e.packet[:n], nil
}
