package roommix

import (
	"errors"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
)

const (
	// Audio that has missed its place is played from minLateBuffer ahead of the mix, until the
	// timeline has followed the latency. A burst is cut at maxLateBuffer.
	minLateBuffer = int64(60 * time.Millisecond)
	maxLateBuffer = int64(150 * time.Millisecond)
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
	expected  uint32        // the timestamp of the next packet
	afterLoss bool          // see addFrame
	behind    time.Duration // for how long packets have been played after their time
}

// addFrame is add for a packet with a timestamp. Only that tells a loss from a gap that the timeline has
// opened, in which the packet's FEC would repeat audio.
func (v *voice) addFrame(f component.Frame) error {
	v.afterLoss = sound.FollowsLoss(v.expected, f.Timestamp)
	v.expected = f.Timestamp + uint32(opus.PacketDuration2(f.Data))
	return v.add(f.At, f.Data)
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
	gap := sound.Gap{Length: v.placed.Fill(at), Quiet: v.quiet}
	if v.afterLoss {
		gap.Next = packet
	}
	v.fill(from, gap)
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
	v.quiet = quiet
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
	if v.begun && v.placed.End < until {
		gap := time.Duration(until-v.placed.End) + timeline.Step - 1 // rounded up
		v.placed.End = v.fill(v.placed.End, sound.Gap{Length: gap, Quiet: v.quiet})
	}
}

// fill plays the audio of a gap, and returns the end of what it has concealed.
func (v *voice) fill(from int64, gap sound.Gap) (end int64) {
	end = from
	for offset, pcm := range v.decoder.Fill(gap) {
		v.play(from+int64(offset), pcm)
		end = from + int64(offset+timeline.Step)
	}
	return end
}
