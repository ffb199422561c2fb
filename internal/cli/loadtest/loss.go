package loadtest

import (
	"cmp"
	"time"
)

// cutOffTime is longer than a move interrupts the media.
const cutOffTime = 3 * time.Second

// account is what one viewer has got until a moment, and what it should have got.
type account struct {
	counts
	dueAudio, dueVideo int64 // frames
	dueVideoPackets    int64 // at the top layer
	cutOff             bool
}

// account is called with test.mu held.
func (v *viewer) account() (a account) {
	for _, source := range v.wanted {
		frames := int64(source.Frames())
		if source.Kind == "audio" {
			a.dueAudio += frames
		} else {
			a.dueVideo, a.dueVideoPackets = a.dueVideo+frames, a.dueVideoPackets+frames*int64(source.Packets)
		}
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	a.counts, a.cutOff = v.receiver.counts, time.Since(v.began)-v.receiver.lastMedia > cutOffTime
	return a
}

// lostSince is the number of packets that never came. Sequence numbers show a gap only when a later packet
// arrives, so the frames that were due count too, unless their share is one that may still be in flight.
func (a account) lostSince(before account, inFlight float64) float64 {
	missing := func(due, got int64) float64 {
		const atEdges = 2
		if short := float64(due - got); short > inFlight*float64(due)+atEdges {
			return short
		}
		return 0
	}

	dueVideo := a.dueVideo - before.dueVideo
	perFrame := float64(a.dueVideoPackets-before.dueVideoPackets) / float64(cmp.Or(dueVideo, 1))
	audio := missing(a.dueAudio-before.dueAudio, a.audioFrames()-before.audioFrames())
	video := missing(dueVideo, a.videoFrames-before.videoFrames)
	return max(float64(a.lost-before.lost), audio+video*perFrame)
}
