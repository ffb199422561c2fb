//go:build e2e

package browser

import "fmt"

// A browser that waits for a core reports freezes whatever the server does. These checks
// count what a server's fault leaves behind instead, which does not depend on load: gaps in
// the RTP sequence, keyframe requests, and frames that are never decoded.

// What one video may lose in an interval: 0.2 s of a small camera, or a share of a long interval.
const (
	maxLostFrames       = 2
	maxLostPackets      = 4
	maxLostShare        = 0.05
	maxKeyframeRequests = 1
)

// watchedVideo is a video as one subscriber receives it, from the start of an interval.
type watchedVideo struct {
	publisher  *page // nil if it is not a browser; it sends no other video
	subscriber *page
	track      string
	start      remote
	encoded    int // by the publisher, at the start
}

// watch starts an interval.
func (p *page) watch(track string, publisher *page) watchedVideo {
	p.t.Helper()
	w := watchedVideo{publisher: publisher, subscriber: p, track: track, start: p.look().Tracks[track]}
	if publisher != nil {
		w.encoded = publisher.look().encoded()
	}
	return w
}

// judgeFreezes fails the test if a video was interrupted since watch.
func judgeFreezes(videos ...watchedVideo) {
	for _, w := range videos {
		p := w.subscriber
		p.t.Helper()
		now := p.progress(w.track).Tracks[w.track]
		p.t.Logf("%s: from %v to %v", p.name, w.start, now)
		lost, received := now.Lost-w.start.Lost, now.Packets-w.start.Packets
		if received <= 0 || lost > tolerated(maxLostPackets, received) {
			p.t.Errorf("%s received %d packets of %s and lost %d", p.name, received, w.track, lost)
		}
		if n := now.KeyframeRequests - w.start.KeyframeRequests; n > maxKeyframeRequests {
			p.t.Errorf("%s requested %d keyframes of %s", p.name, n, w.track)
		}
		if w.publisher != nil {
			w.catchesUp()
		}
	}
}

// catchesUp waits until the subscriber has decoded what the publisher has encoded. A slow
// decoder gets there eventually, but frames that the server dropped are missing for good.
func (w watchedVideo) catchesUp() {
	p := w.subscriber
	p.t.Helper()
	// The limit is fixed before the wait, or waiting longer would excuse any loss.
	encoded := w.publisher.look().encoded() - w.encoded
	if encoded <= 0 {
		p.t.Fatalf("%s reports %d encoded frames", w.publisher.name, encoded)
	}
	limit := tolerated(maxLostFrames, encoded)
	p.until(mediaLimit, fmt.Sprintf("misses at most %d frames of %s", limit, w.publisher.name), func(view) bool {
		sent := w.publisher.look().encoded() - w.encoded
		return sent-(p.look().Tracks[w.track].Frames-w.start.Frames) <= limit
	})
}

func tolerated(atLeast, of int) int { return max(atLeast, int(maxLostShare*float64(of))) }
