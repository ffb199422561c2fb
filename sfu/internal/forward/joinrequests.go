package forward

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Joining subscribers together may cause joinBurst keyframes at the usual spacing, and then one
	// per joinSpacing. Every subscriber receives each keyframe, and pays with video quality.
	joinBurst   = 4
	joinSpacing = int64(2 * time.Second)

	// joinPeriod is how long after its first frame a subscriber counts as joining. Clients ask for a
	// keyframe when their decoder starts, and then choose their layer.
	joinPeriod = int64(3 * time.Second)
)

// joinRequests is a track's budget for the keyframe requests of joining subscribers. The layers
// share it, because encoders answer a request for one layer with keyframes of all.
type joinRequests struct {
	wanted atomic.Uint32 // variants whose request is deferred; a keyframe clears its bit

	mu      sync.Mutex
	spentTo int64 // when the budget is full again
}

// due returns the variants to ask for now.
func (j *joinRequests) due(now int64) uint32 {
	if j.wanted.Load() == 0 {
		return 0
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.spentTo-now > (joinBurst-1)*joinSpacing {
		return 0
	}
	variants := j.wanted.Swap(0)
	if variants != 0 {
		j.spentTo = max(j.spentTo, now) + joinSpacing
	}
	return variants
}

// requestForJoin is RequestKeyFrame for a joining subscriber. The publisher's node keeps the budget
// for all nodes of a room.
func (v *Variant) requestForJoin(now int64) {
	t := v.track
	if last := v.requested.Load(); last != 0 && now-last < int64(keyFrameSpacing) || t.MutedBy() != "" {
		return
	}
	switch last := v.relayedJoin.Load(); {
	case t.shadow && t.config.joinKeyFrame != nil:
		if (last == 0 || now-last >= int64(keyFrameSpacing)) && v.relayedJoin.CompareAndSwap(last, now) {
			t.config.joinKeyFrame(v.index)
		}
	case v.first.Load() == 0: // waiting for a publisher to start must not use up the budget
		v.RequestKeyFrame(now)
	default:
		t.joins.wanted.Or(variantBit(v.index))
		t.serveJoins(now)
	}
}

func (t *Track) serveJoins(now int64) {
	variants := t.joins.due(now)
	for i, v := range t.variants {
		if variants&variantBit(i) != 0 {
			v.RequestKeyFrame(now)
		}
	}
}

// joining reports whether the keyframe that a subscriber needs counts against the budget. A change
// that the network or the publisher forces on it never does. d.mu is held.
func (d *downTrack) joining(now int64) bool {
	c := &d.choice
	if c.current == none && d.rewrite.any && !d.newSource { // its video was suspended or interrupted
		return false
	}
	if c.current == none {
		c.joinedAt = now
		return true
	}
	forced := d.stalled || c.pending != none && c.reason != ReasonOther
	return !forced && c.joinedAt != 0 && now-c.joinedAt < joinPeriod
}
