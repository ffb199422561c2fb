package ingest

import (
	"encoding/binary"
	"fmt"
	"io"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/sfu"
)

// pcmOutput is mono, as the microphones of cameras are.
func pcmOutput() []string {
	return []string{"-ac", "1", "-ar", strconv.Itoa(sound.Rate), "-f", "s16le"}
}

// pcmReader publishes what ffmpeg decodes.
type pcmReader struct {
	feed      *sfu.Feed
	published atomic.Bool
}

func (o *pcmReader) read(r io.Reader) error {
	encoder, err := sound.NewEncoder(sound.Rate, 1)
	if err != nil {
		return err
	}
	o.feed.Restart()
	pcm := make([]int16, sound.Rate/50)
	var start time.Time
	for position := time.Duration(0); ; position += time.Second / 50 {
		if err := binary.Read(r, binary.LittleEndian, pcm); err != nil {
			return err
		}
		if start.IsZero() {
			start = time.Now()
		}
		// The byte stream hides gaps, which would otherwise add up.
		if elapsed := time.Since(start); elapsed-position > maxJump {
			position = elapsed
		}
		if err := encoder.Encode(pcm, uint32(position.Milliseconds()*(sound.Rate/1000)), func(packet []byte, timestamp uint32) error {
			o.published.Store(true)
			return o.feed.Write(packet, timestamp, false)
		}); err != nil {
			return fmt.Errorf("publish audio: %w", err)
		}
	}
}
