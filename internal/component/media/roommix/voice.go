package roommix

import (
	"errors"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
)

const (
	// Audio that has missed its place is played from minLateBuffer ahead of the mix, until the
	// timeline has followed the latency. A burst is cut at maxLateBuffer.
	minLateBuffer = int64(60 * time.Millisecond)
	maxLateBuffer = int64(150 * time.Millisecond)
	// maxConcealed is how much of a gap is concealed. The rest is silence.
	maxConcealed = 3 * timeline.Step
	// quietPeak is the amplitude below which a packet has no speech: -40 dBFS.
	quietPeak = 0.01
)

var errLate = errors.New("too late for the mix")

// voice decodes one track into the mixer.
type voice struct {
	decoder *sound.Decoder
	mixer   *sound.Mixer

	placed timeline.Audio
	begun  bool
	quiet  bool // the previous packet
}

// add mixes a packet at a time of the room's clock. It returns errLate or the decoder's error.
func (v *voice) add(at int64, packet []byte) error {
	playing := Time(v.mixer.Position())
	late := at < playing
	switch {
	case late && v.placed.End < playing:
		at = playing + minLateBuffer
	case late:
		at = min(v.placed.End, playing+maxLateBuffer)
	}
	if !v.begun {
		v.begun, v.placed.End = true, at
	}
	from, duration := v.placed.End, time.Duration(opus.PacketDuration2(packet))*time.Second/sound.Rate
	gap, keep := v.placed.Place(at, duration, v.quiet)
	v.conceal(from, gap)
	pcm, err := v.decoder.Decode(packet) // also one that is skipped: the next depends on it
	if err != nil {
		return err
	}
	v.quiet = !slices.ContainsFunc(pcm, func(sample float32) bool { return max(sample, -sample) > quietPeak })
	if keep {
		v.mixer.Add(Frame(from+int64(gap)), pcm)
	} else if late {
		return errLate
	}
	return nil
}

func (v *voice) conceal(from int64, gap time.Duration) {
	for done := time.Duration(0); done < min(gap, maxConcealed) && !v.quiet; done += timeline.Step {
		if pcm, err := v.decoder.Conceal(); err == nil {
			v.mixer.Add(Frame(from+int64(done)), pcm)
		}
	}
}
