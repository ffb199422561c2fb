package forward

import "github.com/fjord-media/fjord/sfu/internal/prefetch"

// prefetchSubscribers loads the state of the subscribers that are served next. Each loop follows the
// pointers that the one before has fetched, so that the cache misses of all subscribers overlap.
//
//go:noinline
func prefetchSubscribers(subscribers []Sink) (unused uint64) { //nolint:unparam // without a result, the compiler drops the reads
	tracks := make([]*downTrack, 0, fanOutChunk)
	for _, s := range subscribers {
		if d, ok := s.(*downTrack); ok {
			prefetch.Object(d)
			tracks = append(tracks, d)
		}
	}
	for _, d := range tracks {
		prefetch.Object(d.down)
		prefetch.Object(d.stream)
		prefetch.Object(d.audio)
	}
	for _, d := range tracks {
		if t := d.down.transport.Load(); t != nil {
			unused += t.Prefetch()
		}
		if e := d.down.bandwidth.estimator; e != nil && d.codec.TransportID != 0 {
			unused += e.Prefetch(uint16(d.down.sequence.Load() + 1))
		}
	}
	for _, d := range tracks {
		d.stream.Prefetch()
	}
	return unused
}
