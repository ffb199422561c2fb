package forward

import "time"

// UseCache lets a tap that has no keyframe yet begin with the track's keyframe cache, as a new
// subscriber does. The reader then gets packets from before TapOptions.Since. It reports whether the
// track has such a cache. Any goroutine may call it.
func (p *Tap) UseCache() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.usesCache = p.Track().caches()
	return p.usesCache
}

// takeCache queues the packets from the newest keyframe on, unless one is missing. The cache of a
// remote track arrives after its first live packets, so Forward retries. p.mu is held.
func (p *Tap) takeCache(variant int, at time.Time) {
	history := p.Track().variants[variant].history
	key, _, _ := history.Key()
	newest := history.Newest()
	if _, whole := history.Group(); !whole || key == 0 || newest-key >= uint64(p.options.Packets) {
		return
	}
	for n := key; n <= newest; n++ {
		if packet := history.Get(n); packet != nil {
			p.take(variant, packet, at)
			packet.Release()
		}
	}
}
