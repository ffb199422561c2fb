package timeline

import (
	"slices"
	"time"
)

const (
	// window is how long a higher delay must last before it counts.
	window = time.Second
	// riseWindow replaces it for a large rise. Packets that a stalled connection has held up catch
	// up within it, and those that have a longer path or other timestamps do not.
	riseWindow = 250 * time.Millisecond
	// unevenRiseWindow replaces that while the delay varies too much to tell the two apart.
	unevenRiseWindow = 2 * time.Second
	// Jitter counts once it has recurred in so many windows. An output that waits long, see Track.Absorb,
	// keeps its tracks in place through a few stalls in a row.
	jitterWindows, keptWindows = 2, 5
)

// delay follows the difference between the arrival of a track's packets and their timestamps.
// Windows end only with a packet, so a pause and the burst after it fall into one.
type delay struct {
	floor int64 // of the fastest recent packet

	began     int64 // the current window
	newest    int64 // its latest arrival
	extended  bool  // it has begun again, see add
	low, high int64
	highs     [keptWindows]int64 // of the windows before, the newest first

	rising         bool // all packets since roseAt are late by a large rise
	roseAt         int64
	level, levelAt int64 // the samples since levelAt are near level
	riseLow        int64 // the least of those
	risen          int64 // when the floor has followed a large rise; 0: never
}

func newDelay(sample, now int64) delay {
	d := delay{floor: sample, began: now, newest: now, low: sample, high: sample}
	for i := range d.highs {
		d.highs[i] = sample
	}
	return d
}

// peak is the delay that each of the last windows has reached.
func (d *delay) peak(windows int) int64 { return slices.Min(d.highs[:windows]) }

// add takes a sample. rise is the least increase that counts as large.
func (d *delay) add(sample, now int64, rise time.Duration) {
	wasRising := d.rising
	d.rising = sample-d.floor > int64(rise)
	d.floor, d.low = min(d.floor, sample), min(d.low, sample)
	if !wasRising {
		d.roseAt = now
	}
	if !wasRising || time.Duration(sample-d.level).Abs() > riseWindow/2 {
		d.levelAt, d.level, d.riseLow = now, sample, sample
	}
	d.riseLow = min(d.riseLow, sample)

	// What a stall has held up may be read slowly, or in pieces. A longer path delivers at the pace of the timestamps.
	keepsPace := now-d.levelAt >= int64(riseWindow)
	isLasting := now-d.roseAt >= int64(unevenRiseWindow)

	// A few late packets before a pause may be retransmissions, so a second window must confirm their delay.
	isUnconfirmed := d.newest-d.began < int64(window/2) && d.low-d.floor > int64(disproof) && !d.extended
	d.newest = now

	switch {
	case d.rising && (keepsPace || isLasting):
		*d = newDelay(d.riseLow, now)
		d.risen = now
	case now-d.began < int64(window):
		d.high = max(d.high, sample)
	case isUnconfirmed:
		d.began, d.high, d.extended = now, max(d.high, sample), true
	default:
		d.endWindow(rise)
		d.began, d.low, d.high, d.extended = now, sample, sample, false
	}
}

// endWindow leaves a large rise of the floor to add, because all packets of a window may be from a stall.
func (d *delay) endWindow(rise time.Duration) {
	if d.low-d.floor <= int64(rise) {
		d.floor = d.low
	}

	copy(d.highs[1:], d.highs[:])
	d.highs[0] = d.high
}

// hasRisen reports whether a large rise is under way, or has just ended.
func (d *delay) hasRisen(now int64) bool {
	return d.rising || d.risen != 0 && now-d.risen < int64(window)
}

// recentMax is the largest sample of the last one to two periods of spikeHold.
type recentMax struct {
	began             int64 // the current period
	current, previous int64
}

const spikeHold = 2 * time.Second

func newRecentMax(sample, now int64) recentMax { return recentMax{now, sample, sample} }

func (r *recentMax) add(sample, now int64) {
	if now-r.began >= int64(spikeHold) {
		*r = recentMax{now, sample, r.current}
	}
	r.current = max(r.current, sample)
}

func (r *recentMax) value() int64 { return max(r.current, r.previous) }
