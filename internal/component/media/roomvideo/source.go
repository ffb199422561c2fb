package roomvideo

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/sfu"
)

// keyFramePeriod is the time between two requests for one keyframe. It is longer than the RTT of
// a bad network, so that a publisher does not answer twice.
const keyFramePeriod = time.Second

// source is a video track that the director reads. Its times are on the room's clock.
type source struct {
	track     *sfu.Track
	input     *component.Input
	stopped   bool  // its last frames are being read
	heard     int64 // when it was opened, or its last frame arrived
	requested int64 // when a keyframe was
	tile      *tile // nil unless there is a composer
	layers    layers
	limited   int64 // when it last took less than the best layer; 0: never
}

// arrival is a result of Input.Read. A source's last one has no frames.
type arrival struct {
	source *source
	frames []component.Frame
}

// followMoves notes the new track of each source whose publisher has moved. It adds the tracks of the
// sources that still wait for one, so that they stay in the plan.
func (d *director) followMoves(tracks []*sfu.Track) []*sfu.Track {
	var moving []*sfu.Track
	for _, s := range slices.Collect(maps.Values(d.sources)) {
		if t := s.input.Track(); t != s.track {
			if d.successor == s.track {
				d.successor = t
			}
			delete(d.sources, s.track)
			d.sources[t], s.track = s, t
		}
		if !slices.Contains(tracks, s.track) && !s.input.Tap().Finished() && d.seat.Permits(s.track) {
			moving = append(moving, s.track)
		}
	}
	slices.SortFunc(moving, func(a, b *sfu.Track) int { return cmp.Compare(component.TrackKey(a), component.TrackKey(b)) })
	return append(tracks, moving...)
}

// subscribe opens the tracks that are not read yet, and stops reading all others.
func (d *director) subscribe(tracks []*sfu.Track) {
	for t, s := range d.sources {
		if !s.stopped && !slices.Contains(tracks, t) {
			s.stopped = true
			s.input.Stop()
		}
	}
	for _, t := range tracks {
		if d.sources[t] != nil {
			continue
		}
		now := d.now()
		s := &source{track: t, input: d.seat.Open(t, timeline.Live), layers: layersOf(t), heard: now, requested: now - int64(keyFramePeriod/2)}
		d.sources[t] = s
		if d.ConstantSize { // other outputs may pass frames through, and so cannot hide any
			s.input.UseCache()
		}
		d.group.Go("input", func(ctx context.Context) error {
			defer s.input.Close()
			for {
				frames, err := s.input.Read(ctx)
				select {
				case d.arrivals <- arrival{s, frames}:
				case <-ctx.Done():
				}
				if err != nil {
					return nil // the track has ended, or the director
				}
			}
		})
	}
}

// prefer takes a result of layers.filling, or bestLayer.
func (s *source) prefer(rid string, now int64) {
	if rid != bestLayer {
		s.limited = now
	}
	s.input.Prefer(rid)
}

// awaitsBestLayer reports whether a better layer than that of a frame is about to begin.
func (s *source) awaitsBestLayer(f component.Frame, now int64) bool {
	return s.limited != 0 && now-s.limited < int64(quiet) && !s.layers.isBest(f.RID)
}

func (s *source) requestKeyFrame(now int64, period time.Duration) {
	if now-s.requested >= int64(period) {
		s.requested = now
		s.input.RequestKeyFrame()
	}
}
