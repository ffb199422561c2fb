package mediafile

import (
	"time"

	"github.com/fjord-media/fjord/internal/component/media/timeline"
)

// Silence is a silent unit of stereo audio at 48 kHz. Repeating it needs no encoder.
type Silence struct {
	Data    []byte
	Samples int64
}

// The silence of the two audio codecs of a file.
var (
	OpusSilence = Silence{[]byte{0xf8, 0xff, 0xfe}, int64(timeline.Step * audioRate / time.Second)}
	AACSilence  = Silence{[]byte{0x21, 0x10, 0x04, 0x60, 0x8c, 0x1c}, 1024}
)
