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
	newest          uint32

	train   train
	settled bool // the path has queued or lost data, so the size no longer doubles
}

// train is the data that were in flight at the end of a round trip. The pace of their acknowledgements
// is the rate of the link, before any queue shows in a round trip.
type train struct {
	began         time.Time
	first, newest uint32 // TSNs; the first one was acknowledged when it began
	fragment      int    // the mean size in bytes
}

// delivered is how many of its bytes have arrived, or 0 if that has taken longer than limit.
func (t train) delivered(highest uint32, now time.Time, limit time.Duration) int {
	if now.Sub(t.began) > limit || after(t.first, highest) {
		return 0
	}
	return int(min(highest-t.first, t.newest-t.first)+1) * t.fragment
}

// sent notes a fragment, and reports whether it begins a round trip.
func (w *window) sent(tsn uint32, size int, fresh bool, now time.Time) bool {
	if !fresh {
		w.repeated += size
		return false
	}
	w.newest = tsn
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

// double raises the size to at most what the link has shown that it carries in one round trip, and in
// queueingLimit. To double until a round trip shows a queue would delay audio on a narrow link twice as long.
func (w *window) double(highest uint32, now time.Time) {
	if !w.settled {
		delivered := w.train.delivered(highest, now, min(w.minRTT, queueingLimit)/2)
		w.size = max(w.size, min(flightLimit, 2*delivered))
	}
}

func (w *window) acknowledged(highest uint32, now time.Time) {
	w.double(highest, now)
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
		w.size, w.settled = max(minWindow, w.size*3/4), true
	case queueing < queueingLimit/2 && w.fresh >= w.size/2:
		w.size = min(flightLimit, w.size+max(fragmentSize, w.size/8))
	}
	w.adjustPrompt(rtt)
	w.settled = w.settled || rtt-w.minRTT >= queueingLimit/2
	w.train = train{began: now, first: highest, newest: w.newest, fragment: w.fresh / int(w.newest-w.probe+1)}
	w.began, w.fresh, w.repeated = time.Time{}, 0, 0
}
