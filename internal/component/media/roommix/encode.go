package roommix

import (
	"bytes"
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// maxSilence is the longest gap in the mix, in samples, that is filled. Some players ignore
// timestamps, and play all audio after an unfilled gap too early.
const maxSilence = 60 * sound.Rate

// Encoded is the mix as the audio track of a file or a stream.
type Encoded struct {
	sound.MixEncoder
	silent, dualChannel bool
	longestFill         int64 // in samples; a longer gap is left to the caller
}

// NewEncoded makes a silent track for VideoOnly.
func NewEncoded(o component.Encoding, opus bool) (Encoded, error) {
	encoder, err := sound.NewMixEncoder(opus, o.AudioBitrate*1000)
	return Encoded{encoder, o.VideoOnly, o.AudioMixing == "dual-channel-agent", maxSilence}, err
}

// Run emits each unit with its time on the room's clock, until ctx is done. emit may keep the unit.
func (e Encoded) Run(ctx context.Context, s *component.Seat, o Output, emit func(unit []byte, at int64, duration time.Duration) error) error {
	var expected, encoded int64 // in samples
	add := func(unit []byte, samples int) error {
		at := Time(encoded)
		encoded += int64(samples)
		return emit(bytes.Clone(unit), at, time.Duration(samples)*time.Second/sound.Rate)
	}
	o.dualChannel = e.dualChannel
	err := Mix(ctx, s, o, func(pcm []byte, position int64) error {
		if expected == 0 {
			expected, encoded = position, position-int64(e.Delay())
		}
		if position-expected <= e.longestFill {
			for ; expected+Piece <= position; expected += Piece {
				if err := e.Encode(make([]byte, len(pcm)), add); err != nil {
					return err
				}
			}
		}
		if encoded, expected = encoded+position-expected, position+Piece; e.silent {
			clear(pcm)
		}
		return e.Encode(pcm, add)
	})

	// Silence pushes out what the encoder still holds. No unit begins after now, where the next run may continue.
	for end := min(expected, Frame(s.Now())); err == nil && encoded < end; {
		err = e.Encode(make([]byte, 4*Piece), add)
	}
	return err
}
