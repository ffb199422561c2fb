package forward

import (
	"cmp"
	"math"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/svc"
)

// none is the index of no variant.
const none = -1

// spare is how much more than its bitrate a variant wants of the bandwidth, in
// percent.
const spare = 10

// switchPointWait is how long a higher temporal layer waits for a switch point before it asks for
// a keyframe. Some encoders mark none.
const switchPointWait = int64(2 * time.Second)

// choice is which variant a subscriber gets, and why.
type choice struct {
	wanted  Target
	target  int  // the variant for wanted
	current int  // sent; none: nothing yet
	pending int  // waits for its key frame; none: no change
	paused  bool // by the subscriber: current and pending are none
	reason  string
	settled bool // the last result of choose

	// What the allocator has granted.
	limit       int  // bit/s, compared with declared bitrates
	granted     step // its variant is none if all is granted
	grantedRate int
	suspended   bool // nothing: current and pending are none
	notified    bool // the value of suspended that the client knows

	raisingSince int64 // when the wait for a higher layer began; 0: none is awaited
	joinedAt     int64 // when it last waited for a first frame; 0: never
}

// newChoice wishes for the middle one, as Fishjam does.
func newChoice(t *Track) choice {
	c := choice{current: none, pending: none, reason: ReasonOther}
	c.grantAll()
	for i, v := range t.variants {
		if v.rid == "m" || !t.Simulcast() {
			c.target = i
		}
	}
	return c
}

func (c *choice) grantAll() {
	c.limit, c.granted, c.grantedRate, c.suspended = math.MaxInt, step{none, svc.All()}, math.MaxInt, false
}

// SetTarget changes what the subscriber asks for.
func (d *downTrack) SetTarget(wanted Target) {
	d.mu.Lock()
	d.choice.wanted = wanted
	d.mu.Unlock()
	if t := d.down.transport.Load(); t != nil {
		d.choose(t.Now())
	}
}

// SetPaused stops the track, or lets it go on from a key frame.
func (d *downTrack) SetPaused(paused bool) {
	d.locked(func() {
		if d.choice.paused = paused; paused {
			d.choice.pending = none
			d.stop()
		}
	})
	d.choose(d.link.Now())
}

// locked runs change with d.mu held.
func (d *downTrack) locked(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
}

// stop ends the current variant at once. d.mu is held.
func (d *downTrack) stop() {
	d.choice.current, d.behind, d.stalled = none, 0, false
	d.down.pacing.discard(d)
	clear(d.retries) // none of them is queued now
}

// selection is the layers of a variant that are granted and wanted. d.mu is held.
func (d *downTrack) selection(variant int) svc.Layer {
	layer := d.choice.granted.layer
	layer.Spatial = min(layer.Spatial, d.targetSpatial(d.track.variants[variant]))
	return layer
}

// rate is the bitrate of what is forwarded now, or is about to be.
func (d *downTrack) rate() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	variant := max(d.choice.current, d.choice.pending)
	if variant == none || d.track.MutedBy() != "" {
		return 0
	}
	rates := d.track.variants[variant].rates()
	return rates.UpTo(d.rewrite.target)
}

// choose looks for the best variant and asks for its key frame. It may be
// called again and again, from any goroutine. It reports whether the track has what it
// wants for good.
func (d *downTrack) choose(now int64) (settled bool) {
	needed, joining, settled := d.updateChoice(now)
	if joining {
		d.track.variants[needed].requestForJoin(now)
	} else if needed != none {
		d.track.variants[needed].RequestKeyFrame(now)
	}
	return settled
}

// updateChoice is the part of choose that holds d.mu. needed is the variant that must send a keyframe, or none.
func (d *downTrack) updateChoice(now int64) (needed int, joining, settled bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.choice
	d.retarget()
	d.watchBackfill(now)
	best, reason := d.best()
	switch {
	case best == none: // nothing is better: what there is may come back
	case best == c.current:
		c.pending = none
	case best != c.pending:
		c.pending, c.reason = best, reason
	}
	needed = c.pending
	if needed == none && c.current != none && d.needsKeyFrame(now) {
		needed = c.current
	}
	settled = c.paused || needed == none && c.current != none && !d.keyFrames.wanted && d.backfill == nil && d.hasTarget()
	if c.settled && !settled {
		d.down.tickSoon()
	}
	c.settled = settled
	if suspended := c.suspended || !c.paused && d.track.trunkPaused.Load(); suspended != c.notified {
		c.notified = suspended
		d.link.emit(Suspended{Track: d.track, On: suspended})
	}
	joining = needed != none && d.joining(now)
	return needed, joining, settled
}

// retarget brings the target and the grant up to date. d.mu is held.
func (d *downTrack) retarget() {
	c := &d.choice
	if !d.down.bandwidth.limited.Load() {
		c.grantAll()
	}
	if variant := d.track.variantFor(c.wanted); variant != none {
		c.target = variant
	}
	rank := none
	if !c.paused {
		rank = rankOf(d.track.variants[c.target].rid)
	}
	d.rank.Store(int32(rank))
}

// needsKeyFrame sets the layers of the current variant, and reports whether the subscriber needs a
// keyframe of it. d.mu is held.
func (d *downTrack) needsKeyFrame(now int64) bool {
	c, r := &d.choice, &d.rewrite
	r.target = d.selection(c.current)
	if d.stalled {
		return true
	}
	s, _ := r.now()
	if s.layer == r.target {
		c.raisingSince = 0
		return d.keyFrames.due(now)
	}
	rates := d.track.variants[c.current].rates()
	top := rates.Top()
	c.raisingSince = cmp.Or(c.raisingSince, now)
	if s.layer.Temporal < min(r.target.Temporal, top.Temporal) && now-c.raisingSince > switchPointWait {
		d.keyFrames.want(now)
	}
	return d.keyFrames.due(now) || s.layer.Spatial < min(r.target.Spatial, top.Spatial)
}

// best is the variant that should be sent: the wish if it is sent to us and fits,
// else the best that is and does; of those that do not fit, the smallest.
func (d *downTrack) best() (variant int, reason string) {
	c, list := &d.choice, d.track.variants
	if c.paused || c.suspended {
		return none, ReasonOther
	}
	if !d.track.Simulcast() {
		return 0, ReasonOther
	}
	limit := c.limit
	if d.track.lowestUntil.Load() != 0 {
		limit = 0
	}
	fits := func(v *Variant) bool { return v.Bitrate()/100*(100+spare) <= limit }
	since := d.track.quietSince()
	if t := list[c.target]; t.sent(since) && fits(t) {
		return c.target, d.why(c.target)
	}
	best, least := none, none
	for i, v := range list {
		if !v.sent(since) {
			continue
		}
		if least == none || v.Bitrate() < list[least].Bitrate() {
			least = i
		}
		if fits(v) && v.Bitrate() <= list[c.target].Bitrate() && (best == none || v.Bitrate() > list[best].Bitrate()) {
			best = i
		}
	}
	if best == none {
		best = least
	}
	return best, d.why(best)
}

// quietSince is 0 while a variant is active. When there is none, the publisher may
// be sharing a screen on which little changes: a packet or so a second of each layer
// that it sends. Then those count that were heard of since this time.
func (t *Track) quietSince() int64 {
	var last int64
	for _, v := range t.variants {
		if v.Active() {
			return 0
		}
		last = max(last, v.heard.Load())
	}
	return max(last-quietSpread, 1)
}

// sent reports whether the variant can be chosen.
func (v *Variant) sent(since int64) bool {
	if since == 0 {
		return v.Active()
	}
	return v.heard.Load() >= since
}

// why gives the reason for a change.
func (d *downTrack) why(variant int) string {
	c, list := &d.choice, d.track.variants
	switch {
	case c.current == none || variant == none || variant == c.target:
		return ReasonOther
	case !list[c.current].Active():
		return ReasonInactive
	case list[variant].Bitrate() < list[c.current].Bitrate() && list[c.current].Bitrate()/100*(100+spare) > c.limit:
		return ReasonLowBandwidth
	}
	return ReasonOther
}
