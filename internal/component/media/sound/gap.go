package sound

import (
	"iter"
	"time"

	"github.com/thesyncim/gopus"
)

const (
	// MaxConcealed is how much audio is concealed after a packet. More would be heard as a drone.
	MaxConcealed = 3 * gapStep
	// gapStep is the length of one concealed frame.
	gapStep = time.Second * frameTicks / Rate
	// maxLossTicks is the longest jump of timestamps that counts as loss: 200 ms. After a longer one, the
	// encoder may have been stopped, and its error correction would repeat the audio from before that.
	maxLossTicks = Rate / 5
)

// Gap is a time for which a track has no packet.
type Gap struct {
	// Length is rounded down to a multiple of 20 ms.
	Length time.Duration
	// Next is the packet that ends the gap, if it has arrived and FollowsLoss holds for it.
	Next []byte
	// Quiet says that the audio before the gap needs no concealment.
	Quiet bool
}

// FollowsLoss reports whether audio is lost before a packet, given the RTP timestamp that was expected.
func FollowsLoss(expected, timestamp uint32) bool {
	return timestamp != expected && timestamp-expected <= maxLossTicks
}

// Fill yields the audio of a gap in order, each part with its offset and valid until the next. It conceals
// the start, and restores the end from the in-band FEC of Gap.Next. What it leaves out is silence.
func (d *Decoder) Fill(g Gap) iter.Seq2[time.Duration, []float32] {
	return func(yield func(time.Duration, []float32) bool) {
		length, restored := g.Length.Truncate(gapStep), redundancyOf(g.Next)
		if restored > length {
			restored = 0
		}
		for at := time.Duration(0); at < length-restored && d.concealed < MaxConcealed && !g.Quiet; at += gapStep {
			d.concealed += gapStep
			pcm, err := d.replace(nil, gapStep)
			if err == nil && !yield(at, pcm) {
				return
			}
		}
		if restored == 0 {
			return
		}
		pcm, err := d.replace(g.Next, restored)
		if err == nil { // otherwise Decode reports the damaged packet
			yield(length-restored, pcm)
		}
	}
}

// replace returns lost audio from the FEC of the next packet, or conceals it if that is nil.
func (d *Decoder) replace(next []byte, length time.Duration) (pcm []float32, err error) {
	defer d.survive(&err)
	n, err := d.opus.DecodeWithFEC(next, d.pcm[:int(length/gapStep)*d.rate/50*d.count], next != nil)
	return d.pcm[:n*d.count], err
}

// redundancyOf is how much earlier audio a packet repeats, in whole steps.
func redundancyOf(packet []byte) time.Duration {
	if len(packet) == 0 || !gopus.PacketHasLBRR(packet) {
		return 0
	}
	return max(gapStep, time.Duration(gopus.ParseTOC(packet[0]).FrameSize)*time.Second/Rate)
}
