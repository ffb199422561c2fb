package timeline

import "time"

// Errors of position at which audio is corrected. Together they keep it within 50 ms of its time.
const (
	minGap       = 15 * time.Millisecond
	quietOverlap = 15 * time.Millisecond
	maxOverlap   = 50 * time.Millisecond
)

// Step is the unit of a gap: the usual length of an Opus packet.
const Step = 20 * time.Millisecond

// Audio lays the packets of a track end to end, as players play them, and keeps them near their
// time. It opens gaps for loss, DTX, mutes and a slow clock, and skips packets for a fast one.
type Audio struct {
	// End is where the next packet or gap begins. Set it to the start of the output.
	End int64
}

// Place takes a packet. The caller fills the gap before it, a multiple of Step. A packet that is
// not kept would delay the audio; quiet ones are skipped sooner, so that speech rarely is.
func (a *Audio) Place(at int64, duration time.Duration, quiet bool) (gap time.Duration, keep bool) {
	if time.Duration(a.End-at) > maxOverlap || quiet && a.Behind(at, duration) {
		return 0, false
	}
	gap = a.Fill(at)
	a.End += int64(duration)
	return gap, true
}

// Behind reports whether Place would skip a quiet packet.
func (a *Audio) Behind(at int64, duration time.Duration) bool {
	return time.Duration(a.End-at) > max(quietOverlap, duration*3/4)
}

// Fill advances to a time, and returns the gap that the caller fills.
func (a *Audio) Fill(until int64) time.Duration {
	gap := max(0, time.Duration(until-a.End)+Step-minGap).Truncate(Step)
	a.End += int64(gap)
	return gap
}
