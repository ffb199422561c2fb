package component

import (
	"slices"

	"github.com/fjord-media/fjord/sfu"
)

// Readers gives each track one reader, which also reads the tracks that replace it when its publisher
// moves. The zero value is ready. One goroutine uses it.
type Readers struct{ list []trackReader }

type trackReader struct {
	first *sfu.Track
	tap   *sfu.Tap // nil: the track is not read
}

func (r trackReader) track() *sfu.Track {
	if r.tap == nil {
		return r.first
	}
	return r.tap.Track()
}

// Follow calls start for each of the tracks that is new. start may return nil. Follow ends the taps whose
// track is not permitted, and any other tap ends with its last track.
func (rs *Readers) Follow(tracks []*sfu.Track, permitted func(*sfu.Track) bool, start func(*sfu.Track) *sfu.Tap) {
	rs.list = slices.DeleteFunc(rs.list, func(r trackReader) bool {
		t := r.track()
		switch {
		case slices.Contains(tracks, t):
			return false
		case r.tap == nil:
			return true
		case !permitted(t):
			r.tap.Ended()
		}
		return r.tap.Finished()
	})
	for _, t := range tracks {
		if !slices.ContainsFunc(rs.list, func(r trackReader) bool { return r.track() == t }) {
			rs.list = append(rs.list, trackReader{t, start(t)})
		}
	}
}

// Permits reports whether a track has no Refusal.
func (s *Seat) Permits(t *sfu.Track) bool { return s.Refusal(t) == nil }
