package forward

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/allocator"
	"github.com/fjord-media/fjord/sfu/internal/svc"
)

// step is one way to send a video: a simulcast variant, and the layers of it.
type step struct {
	variant int
	layer   svc.Layer
}

func (s step) sameResolution(o step) bool {
	return s.variant == o.variant && s.layer.Spatial == o.layer.Spatial
}

// ladder lists the steps of one subscription up to its target, for the allocator. Simulcast
// variants and spatial layers are both resolutions here. Its slices are reused.
type ladder struct {
	track   *downTrack
	steps   []step
	rates   []int // ascending, by step
	base    int
	current int
}

// build reports false for a track that takes no bandwidth at present.
func (l *ladder) build(d *downTrack) bool {
	l.track, l.steps, l.rates = nil, l.steps[:0], l.rates[:0]
	d.mu.Lock()
	defer d.mu.Unlock()
	c, list := &d.choice, d.track.variants
	if c.paused || d.track.MutedBy() != "" {
		c.suspended = false
		return false
	}
	since, screen := d.track.quietSince(), d.track.screen.Load()
	var order [MaxVariants]*Variant
	sorted := append(order[:0], list...)
	slices.SortStableFunc(sorted, func(a, b *Variant) int { return a.Bitrate() - b.Bitrate() })
	for _, v := range sorted {
		if d.track.Simulcast() && !v.sent(since) || len(l.steps) > 0 && v.Bitrate() > list[c.target].Bitrate() {
			continue
		}
		rates := v.rates()
		for spatial := range min(rates.Top().Spatial, d.targetSpatial(v)) + 1 {
			l.addResolution(v.index, &rates, spatial, screen)
		}
	}
	if len(l.steps) == 0 {
		return false
	}
	l.track, l.current = d, l.locate(c)
	return true
}

// addResolution adds the temporal layers of one resolution. A camera drops to a lower resolution
// before it drops below half its frame rate. A screen share must stay readable.
func (l *ladder) addResolution(variant int, rates *svc.Rates, spatial uint8, screen bool) {
	top, lowest, first := rates.Top(), len(l.steps) == 0, uint8(0)
	if !lowest && !screen && top.Temporal > 0 {
		first = top.Temporal - 1
	}
	for temporal := first; temporal <= top.Temporal; temporal++ {
		layer := svc.Layer{Spatial: spatial, Temporal: temporal}
		rate := max(rates.UpTo(layer), 1)
		if n := len(l.rates); n > 0 {
			rate = max(rate, l.rates[n-1]+1)
		}
		// The top layers count as all layers, so that ones that the publisher adds pass at once.
		if spatial == top.Spatial {
			layer.Spatial = svc.All().Spatial
		}
		if temporal == top.Temporal {
			layer.Temporal = svc.All().Temporal
		}
		l.steps, l.rates = append(l.steps, step{variant, layer}), append(l.rates, rate)
	}
	if lowest {
		l.base = len(l.steps) - 1
	}
}

// locate finds the step that was granted last, or the nearest one by bitrate.
func (l *ladder) locate(c *choice) int {
	if c.suspended {
		return allocator.Paused
	}
	if at := slices.Index(l.steps, c.granted); at >= 0 {
		return at
	}
	above, _ := slices.BinarySearchFunc(l.rates, c.grantedRate, func(rate, granted int) int {
		if rate > granted {
			return 1
		}
		return -1
	})
	return max(above-1, 0)
}

func (l *ladder) demand(speaker string, now int64) allocator.Track {
	priority := allocator.Other
	if t := l.track.track; t.screen.Load() {
		priority = allocator.Screen
	} else if t.Owner() == speaker {
		priority = allocator.Speaker
	}
	demand := allocator.Track{Priority: priority, Steps: l.rates, Base: l.base, Current: l.current}
	if l.track.upgrades.Waiting(now) {
		for at := len(l.steps) - 1; !l.steps[at].sameResolution(l.steps[max(l.current, 0)]); at-- {
			demand.Barred++
		}
	}
	return demand
}

// grant applies the allocator's result. spare is the part of the budget that no track got.
func (l *ladder) grant(result *allocator.Track, spare int, now int64) {
	d := l.track
	l.track = nil
	switch from, to := max(result.Current, 0), max(result.Granted, 0); {
	case l.steps[from].sameResolution(l.steps[to]):
	case to > from:
		d.upgrades.Upgraded(now)
	default:
		d.upgrades.Downgraded(now)
	}
	if result.Granted == allocator.Paused {
		d.suspend()
	} else {
		d.setGrant(l.steps[result.Granted], result.Rate())
	}
	d.choose(now)
	d.bridge(result.Rate() + spare)
}

// suspend pauses the video because not even its lowest layer fits.
func (d *downTrack) suspend() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := &d.choice; !c.suspended {
		c.suspended, c.pending = true, none
		d.stop()
		d.link.tally.Pauses.Add(1)
	}
}

// setGrant changes what the track may take of the bandwidth.
func (d *downTrack) setGrant(s step, rate int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.choice
	c.limit, c.granted, c.grantedRate, c.suspended = d.track.variants[s.variant].Bitrate()/100*(101+spare), s, rate, false
}

// bridge limits the current variant to a bitrate while another waits for its keyframe: it drops
// temporal layers, or stops.
func (d *downTrack) bridge(rate int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := &d.choice
	if c.current == none || c.pending == none {
		return
	}
	rates, layer := d.track.variants[c.current].rates(), &d.rewrite.target
	for rates.UpTo(*layer) > rate+rate/4 {
		if layer.Temporal == 0 {
			d.stop()
			return
		}
		layer.Temporal--
	}
}
