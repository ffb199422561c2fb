package ingest

import "time"

// maxJump is how far a timestamp may run ahead of its arrival, or go back in a reordered stream.
const maxJump = time.Second

// Timeline keeps the timestamps of a track continuous. Where the source's jump or freeze,
// arrival times take their place.
type Timeline struct {
	Rate int

	arrival  time.Time // of the latest timestamp; zero before the first
	last     uint32    // the latest result
	offset   uint32
	previous uint32 // the offset before the latest jump, which is right again after a stray timestamp
}

// Next maps a timestamp. trusted is false if it had to correct it. Unless the stream is
// reordered, results increase strictly.
func (t *Timeline) Next(timestamp uint32, now time.Time, reordered bool) (result uint32, trusted bool) {
	ticks := func(d time.Duration) int64 { return int64(d.Seconds() * float64(t.Rate)) }
	elapsed := now.Sub(t.arrival)
	fits := func(offset uint32) bool {
		step := int64(int32(timestamp + offset - t.last))
		return (step > 0 || reordered && step < 0 && step > -ticks(maxJump)) && step < ticks(elapsed+maxJump)
	}
	switch {
	case t.arrival.IsZero(), fits(t.offset):
		trusted = true
	case fits(t.previous):
		t.offset, trusted = t.previous, true
	default:
		t.previous, t.offset = t.offset, t.last+uint32(ticks(max(elapsed, time.Millisecond)))-timestamp
	}
	t.arrival, t.last = now, timestamp+t.offset
	return t.last, trusted
}
