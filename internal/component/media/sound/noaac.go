//go:build noaac

package sound

import (
	"errors"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
)

// PlayerCodec is the codec of StreamEncoder as playlists name it.
const PlayerCodec = "opus"

// StreamEncoder encodes mixed sound for players: as Opus, which most of them know.
type StreamEncoder = opusMixEncoder

func newStreamEncoder(bitrate int) (*StreamEncoder, error) { return newOpusMixEncoder(bitrate) }

// NewAACDecoder has none.
func NewAACDecoder(*mpeg4audio.AudioSpecificConfig) (func([]byte) ([]int16, error), error) {
	return nil, errors.New("this program was built without AAC")
}
