package sharedrecord

import "time"

const (
	minWindow, maxWindow = 64 << 10, 16 * pageSize
	// maxQueue is the delay that a copy may add to its link, which also carries heartbeats and calls.
	maxQueue = 300 * time.Millisecond
	// firstBucketSize is a guess, with which the first page stays small at a node that ignores its limit.
	firstBucketSize = 8 << 10
)

// window paces a copy by the delay of its pages, so that it fills a distant link, and does not clog a slow one.
// Its sizes are in bytes.
type window struct {
	size, inFlight int
	bucketSize     int // an estimate, at least 1
	fastest        time.Duration
}

func newWindow(roundTrip time.Duration) *window {
	return &window{size: minWindow, bucketSize: firstBucketSize, fastest: roundTrip}
}

// pageLimit leaves room for a second page, which keeps the link busy during the first one's round trip.
func (w *window) pageLimit() int { return min(w.size/2, pageSize) }

// bucketsInPage allows for an estimate that is a little too low.
func (w *window) bucketsInPage() int { return max(1, w.pageLimit()*3/4/w.bucketSize) }

func (w *window) hasRoom() bool {
	return w.inFlight == 0 || w.inFlight+w.bucketsInPage()*w.bucketSize <= w.size
}

func (w *window) land(f flight) {
	w.inFlight -= f.charged
	if f.buckets > 0 {
		w.bucketSize = max(1, (3*f.bytes/f.buckets+w.bucketSize)/4)
	}

	w.fastest = min(w.fastest, f.took)
	if f.took-w.fastest < maxQueue {
		w.size = min(w.size+f.bytes, maxWindow)
	} else {
		w.size = max(w.size-f.bytes/3, minWindow)
	}
}
