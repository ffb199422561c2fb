package datachannel

import (
	"slices"
	"time"
)

const (
	minWindow     = 5 * fragmentSize // enough for a fast retransmission
	minPrompt     = 3 * fragmentSize // 140 ms at 200 kbit/s
	initialWindow = 10 * fragmentSize
	queueingLimit = 50 * time.Millisecond
)

// window limits the bytes in flight by the delay that they cause. SCTP reacts only to loss, so it
// would fill the queue that audio shares, and yet be slow on a link with random loss.
type window struct {
	size   int
	minRTT time.Duration
	recent [4]time.Duration // a queue delays all of these round trips, jitter only some

	// prompt replaces size while lossy messages wait, and promptRTT is its minRTT.
	prompt    int
	promptRTT time.Duration

	// of the current round trip, which ends when probe or a later TSN is acknowledged
	probe           uint32
	began           time.Time
	fresh, repeated int // bytes
}

// sent notes a fragment, and reports whether it begins a round trip.
func (w *window) sent(tsn uint32, size int, fresh bool, now time.Time) bool {
	if !fresh {
		w.repeated += size
		return false
	}
	if w.fresh += size; !w.began.IsZero() {
		return false
	}
	w.probe, w.began = tsn, now
	return true
}

// rtt is the latest round trip, or the current one if that has already taken longer.
func (w *window) rtt(now time.Time) time.Duration {
	if w.began.IsZero() {
		return w.recent[0]
	}
	return max(w.recent[0], now.Sub(w.began))
}

// adjustPrompt follows each round trip at once, whereas size takes several to tell a queue from jitter.
func (w *window) adjustPrompt(rtt time.Duration) {
	if w.promptRTT == 0 || rtt < w.promptRTT {
		w.promptRTT = rtt
	} else if w.prompt == minPrompt { // the path may have changed
		w.promptRTT = max(w.promptRTT, rtt-queueingLimit/2)
	}
	switch target := w.promptRTT + queueingLimit; {
	case rtt > target:
		w.prompt = max(minPrompt, int(int64(w.prompt)*int64(target)/int64(rtt)))
	case rtt < target-queueingLimit/4:
		w.prompt += max(fragmentSize/2, w.prompt/8)
	}
	w.prompt = min(w.prompt, w.size)
}

func (w *window) acknowledged(highest uint32, now time.Time) {
	if w.began.IsZero() || after(w.probe, highest) {
		return
	}
	rtt := now.Sub(w.began)
	// The delay that remains at the smallest window is the path's, which may have changed.
	if w.minRTT == 0 || rtt < w.minRTT || w.size == minWindow {
		w.minRTT = rtt
	}
	copy(w.recent[1:], w.recent[:])
	w.recent[0] = rtt
	switch queueing := slices.Min(w.recent[:]) - w.minRTT; {
	case queueing > queueingLimit || w.repeated > max(minWindow, w.fresh/4):
		w.size = max(minWindow, w.size*3/4)
	case queueing < queueingLimit/2 && w.fresh >= w.size/2:
		w.size = min(flightLimit, w.size+max(fragmentSize, w.size/8))
	}
	w.adjustPrompt(rtt)
	w.began, w.fresh, w.repeated = time.Time{}, 0, 0
}
