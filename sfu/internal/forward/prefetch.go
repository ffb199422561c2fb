package forward

// A subscriber's state is a dozen small objects, which have left the CPU's caches since its last
// packet. Forwarding would wait for them one after the other, because each lock and each atomic
// write waits for all earlier reads. Reading them first, in a loop without either, lets the
// processor fetch those of many subscribers at once. Go has no portable prefetch instruction, so
// these are plain reads of single words, without locks, and their values are never used.

// prefetch reads the state of the subscribers that are served next.
//
//go:noinline
func prefetch(subscribers []Sink) (unused uint64) { //nolint:unparam // without a result, the compiler drops the reads
	for _, s := range subscribers {
		if d, ok := s.(*downTrack); ok {
			unused += d.prefetch()
		}
	}
	return unused
}

//go:norace
func (d *downTrack) prefetch() uint64 {
	r, down := &d.rewrite, d.down
	n := r.last + r.segments[uint(r.count-1)%keptSegments].first + uint64(d.choice.current) + d.floor + d.newest.Load()
	n += uint64(down.pacing.rate.Load()) + d.stream.Prefetch()
	if t := down.transport.Load(); t != nil {
		n += t.Prefetch()
	}
	if e := down.bandwidth.estimator; e != nil {
		n += e.Prefetch(uint16(down.sequence.Load() + 1))
	}
	if a := d.audio; a != nil {
		n += uint64(a.distance.Load())
	} else if log := d.sealed; len(log) > 0 {
		n += log[(r.last+1)&uint64(len(log)-1)].extended
	}
	return n
}
