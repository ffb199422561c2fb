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
	// pauseWait is how long a conversation waits for a quiet packet to skip, before it skips a loud one.
	pauseWait = time.Second
)

var errLate = errors.New("too late for the mix")

// voice decodes one track into the mixer.
type voice struct {
	decoder      *sound.Decoder
	mixer        *sound.Mixer
	side         side
	conversation bool  // needless delay is removed also from audio without pauses
	since        int64 // the track begins with its first packet from this time on

	placed    timeline.Audio
	begun     bool
	quiet     bool          // the previous packet
	concealed time.Duration // since that packet
	behind    time.Duration // for how long packets have been played after their time
}

// add mixes a packet at a time of the room's clock. It returns errLate or the decoder's error.
func (v *voice) add(at int64, packet []byte) error {
	if !v.begun && at < v.since {
		return nil
	}
	playing := position(v.mixer)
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
	from := v.placed.End
	v.conceal(from, v.placed.Fill(at))
	v.placed.End = max(v.placed.End, playing) // the mixer would cut off the start
	pcm, err := v.decoder.Decode(packet)      // also one that is skipped: the next depends on it
	if err != nil {
		return err
	}
	quiet := !slices.ContainsFunc(pcm, func(sample float32) bool { return max(sample, -sample) > quietPeak })
	duration := time.Duration(opus.PacketDuration2(packet)) * time.Second / sound.Rate
	if v.conversation && v.placed.Behind(at, duration) {
		v.behind += duration
	} else {
		v.behind = 0
	}
	from = v.placed.End
	_, keep := v.placed.Place(at, duration, quiet && v.quiet || v.behind > pauseWait)
	v.quiet, v.concealed = quiet, 0
	if keep {
		v.play(from, pcm)
		return nil
	}
	v.behind = 0
	if late {
		return errLate
	}
	return nil
}

func (v *voice) play(at int64, pcm []float32) {
	v.side.pan(pcm)
	v.mixer.Add(frameOf(v.mixer, at), pcm)
}

// concealUntil continues audio whose next packet has not arrived. If that packet is only late, it follows.
func (v *voice) concealUntil(until int64) {
	for v.begun && !v.quiet && v.placed.End < until && v.concealed < maxConcealed {
		v.conceal(v.placed.End, timeline.Step)
		v.placed.End += int64(timeline.Step)
	}
}

func (v *voice) conceal(from int64, gap time.Duration) {
	for done := time.Duration(0); done < gap && v.concealed < maxConcealed && !v.quiet; done += timeline.Step {
		v.concealed += timeline.Step
		if pcm, err := v.decoder.Conceal(); err == nil {
			v.play(from+int64(done), pcm)
		}
	}
}
