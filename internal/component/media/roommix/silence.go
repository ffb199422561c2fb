package roommix

import (
	"bytes"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// EncodeSilence returns a unit of silence as streams encode it, and the number of its samples.
func EncodeSilence() (unit []byte, frames int, err error) {
	encoder, err := sound.NewStreamEncoder()
	if err != nil {
		return nil, 0, err
	}
	err = encoder.Encode(make([]byte, 5*Piece*4), func(u []byte, n int) error {
		unit, frames = bytes.Clone(u), n
		return nil
	})
	return unit, frames, err
}

// FramesIn is the number of samples per channel of an encoded unit.
func FramesIn(d time.Duration) int { return int((d*sound.Rate + time.Second/2) / time.Second) }
