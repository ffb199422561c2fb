package timeline

import "time"

const (
	// window is how long a higher delay must last before it counts.
	window = time.Second
	// riseWindow replaces it for a large rise. Packets that a stalled connection has held up catch
	// up within it, and those that have a longer path or other timestamps do not.
	riseWindow = 250 * time.Millisecond
)

// delay follows the difference between the arrival of a track's packets and their timestamps.
// Windows end only with a packet, so a pause and the burst after it fall into one.
type delay struct {
	floor int64 // of the fastest recent packet
	peak  int64 // that both of the last two windows have reached

	began     int64 // the current window
	low, high int64
	previous  int64 // high of the window before

	rising          bool // all packets since roseAt are late by a large rise
	roseAt, riseLow int64
	risen           int64 // when the floor has followed a large rise; 0: never
}

func newDelay(sample, now int64) delay {
	return delay{floor: sample, peak: sample, began: now, low: sample, high: sample, previous: sample}
}

// add takes a sample. rise is the least increase that counts as large.
func (d *delay) add(sample, now int64, rise time.Duration) {
	if !d.rising {
		d.roseAt, d.riseLow = now, sample
	}
	d.rising, d.riseLow = sample-d.floor > int64(rise), min(d.riseLow, sample)
	d.floor, d.low = min(d.floor, sample), min(d.low, sample)
	switch {
	case d.rising && now-d.roseAt >= int64(riseWindow):
		*d = newDelay(d.riseLow, now)
		d.risen = now
	case now-d.began < int64(window):
		d.high = max(d.high, sample)
	default:
		d.floor, d.peak, d.previous = d.low, min(d.high, d.previous), d.high
		d.began, d.low, d.high = now, sample, sample
	}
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
