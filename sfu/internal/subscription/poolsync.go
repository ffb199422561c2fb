package subscription

import "github.com/fjord-media/fjord/sfu/internal/forward"

// Browsers synchronize only audio slot i with video slot i. A playout delay on any other video would
// put it behind its publisher's voice, or delay the voice of someone else.

// sameSource reports whether two tracks must be played in sync.
func sameSource(a, b *forward.Track) bool { return a.Owner() == b.Owner() && a.Screen() == b.Screen() }

// limitPlayoutDelays allows a playout delay only where it keeps lip sync.
func (p *pool) limitPlayoutDelays() {
	if p.formats[forward.Video].PlayoutID == 0 {
		return
	}
	for i, video := range p.video() {
		if video.stream == nil {
			continue
		}
		allowed := true
		for j, audio := range p.audio() {
			if audio.track != nil && sameSource(audio.track, video.track) != (i == j) {
				allowed = false
			}
		}
		video.stream.AllowPlayoutDelay(allowed)
	}
}
