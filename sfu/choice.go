package sfu

import (
	"math"

	"github.com/fjord-media/fjord/sfu/signal"
)

// none is the index of no variant.
const none = -1

// spare is how much more than its bitrate a variant wants of the bandwidth, in
// percent.
const spare = 10

// choice is which variant a subscriber gets, and why.
type choice struct {
	target  int  // wished for
	current int  // sent; none: nothing yet
	pending int  // waits for its key frame; none: no change
	paused  bool // by the subscriber: current and pending are none
	reason  string
	limit   int // bit/s that the subscriber's bandwidth leaves for the track, by declared bitrates
}

// newChoice wishes for the middle one, as Fishjam does.
func newChoice(t *Track) choice {
	c := choice{current: none, pending: none, limit: math.MaxInt, reason: signal.ReasonOther}
	for i, v := range t.variants {
		if v.rid == "m" || !t.Simulcast() {
			c.target = i
		}
	}
	return c
}

// setTarget changes the wish.
func (d *downTrack) setTarget(rid string) {
	for i, v := range d.track.variants {
		if v.rid == rid {
			d.mu.Lock()
			d.choice.target = i
			d.mu.Unlock()
			if t := d.down.transport.Load(); t != nil {
				d.choose(t.Now())
			}
		}
	}
}

// setPaused stops the track, or lets it go on from a key frame.
func (d *downTrack) setPaused(paused bool) {
	d.mu.Lock()
	if d.choice.paused = paused; paused {
		d.choice.current, d.choice.pending, d.behind, d.stalled = none, none, 0, false
	}
	d.mu.Unlock()
	d.choose(d.session.transport.Now())
}

// setLimit changes what the track may take of the bandwidth.
func (d *downTrack) setLimit(bps int) {
	d.mu.Lock()
	d.choice.limit = bps
	d.mu.Unlock()
}

// choose looks for the best variant and asks for its key frame. It may be
// called again and again, from any goroutine. It reports whether the track has what it
// wants for good.
func (d *downTrack) choose(now int64) (settled bool) {
	d.mu.Lock()
	best, reason := d.best()
	c := &d.choice
	switch {
	case best == none: // nothing is better: what there is may come back
	case best == c.current:
		c.pending = none
	case best != c.pending:
		c.pending, c.reason = best, reason
	}
	pending := c.pending
	if pending == none && d.stalled {
		pending = c.current
	}
	settled = c.paused || pending == none && c.current != none && !d.track.Simulcast()
	d.mu.Unlock()
	if pending != none {
		d.track.variants[pending].RequestKeyFrame(now)
	}
	return settled
}

// best is the variant that should be sent: the wish if it is sent to us and fits,
// else the best that is and does; of those that do not fit, the smallest.
func (d *downTrack) best() (variant int, reason string) {
	c, list := &d.choice, d.track.variants
	if c.paused {
		return none, signal.ReasonOther
	}
	if !d.track.Simulcast() {
		return 0, signal.ReasonOther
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
		return signal.ReasonOther
	case !list[c.current].Active():
		return signal.ReasonInactive
	case list[variant].Bitrate() < list[c.current].Bitrate() && list[c.current].Bitrate()/100*(100+spare) > c.limit:
		return signal.ReasonLowBandwidth
	}
	return signal.ReasonOther
}
