package forward

import (
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	// A screen share skips to a new keyframe when it is skipBacklog behind, if that is quicker than its
	// queue. It always skips at maxBacklog.
	skipBacklog = int64(1500 * time.Millisecond)
	maxBacklog  = int64(5 * time.Second)
	// Its history must last longer, for retransmissions. screenHistorySize holds that much of 2.5 Mbit/s.
	screenHistory     = 7 * time.Second
	screenHistorySize = 2048
)

// keyFrameSize predicts the size of a screen's next keyframe. It is that of the largest frame since the
// last one, because a frame that replaces a whole slide is as large as a keyframe of it.
type keyFrameSize struct {
	bytes atomic.Int64

	// of the publisher's goroutine
	timestamp uint32
	frame     int64 // bytes so far
}

// add takes the packets in the order of their numbers.
func (k *keyFrameSize) add(p *rtp.Packet) {
	if p.Timestamp != k.timestamp {
		k.timestamp, k.frame = p.Timestamp, 0
	}
	k.frame += int64(wireSize(p))
	if p.Frame.KeyFrame || k.frame > k.bytes.Load() {
		k.bytes.Store(k.frame)
	}
}

// screenUnderWay reports whether the client waits for a frame that the link has not carried yet, or had not when
// it sent its request. Chromium requests a keyframe after 3 s without a frame, which would double the wait for a slide.
func (d *downlink) screenUnderWay(now int64) bool {
	behindAt := d.bandwidth.behindAt
	return d.pacing.backlog(now) > int64(keyFrameSpacing) || behindAt != 0 && now-behindAt < int64(keyFrameSpacing)+d.roundTrip.Load()
}

// skipScreens restarts screen shares that are too far behind at a new keyframe.
func (d *downlink) skipScreens(now int64) {
	backlog := d.pacing.backlog(now)
	if backlog > int64(keyFrameSpacing) {
		d.bandwidth.behindAt = now
	}
	if backlog <= skipBacklog {
		return
	}
	for _, t := range *d.list.Load() {
		if t.audio != nil || !t.track.screen.Load() {
			continue
		}
		t.locked(func() {
			variant := t.choice.current
			if backlog > maxBacklog || variant != none && d.pacing.queued(t) > t.track.variants[variant].keyFrameSize.bytes.Load() {
				t.stop()
				d.link.tally.Pauses.Add(1)
			}
		})
	}
}
