package callreport

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// ratingAge is how long a rating is kept for a connection that is no longer listed, and has not ended yet.
const ratingAge = time.Minute

// ratings are what this node's measurements say of its connections.
type ratings struct {
	mu    sync.Mutex
	worst map[string]keptRating // by connection, only poor ones
	rooms map[room.ID]overview.Rating
}

type keptRating struct {
	overview.Rating
	seen time.Time
}

// Measured takes each measurement of this node's peers, so that a report has the worst that the operator could see.
func (s *Service) Measured(peers []overview.Peer, now time.Time) {
	rooms, poor := map[room.ID]overview.Rating{}, map[[2]string]overview.Rating{}
	for _, p := range peers {
		r := p.Rating()
		rooms[room.ID(p.Room)] = rooms[room.ID(p.Room)].Worse(r)
		if r.Poor() {
			r.At = now.UTC().Truncate(time.Millisecond)
			poor[[2]string{p.Room, p.Peer}] = r
		}
	}
	open := s.Connections()

	s.ratings.mu.Lock()
	defer s.ratings.mu.Unlock()
	s.ratings.rooms = rooms
	for _, c := range open {
		worst := s.ratings.worst[c.Connection.ID].Worse(poor[[2]string{string(c.ID), c.Connection.Peer}])
		if worst.Poor() {
			s.ratings.worst[c.Connection.ID] = keptRating{worst, now}
		}
	}
	maps.DeleteFunc(s.ratings.worst, func(_ string, r keptRating) bool { return now.Sub(r.seen) > ratingAge })
}

func (r *ratings) worstOf(connection string) overview.Rating {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.worst[connection].Rating
}

// ratingOf judges the figures that only the whole of a connection or a participant has.
func ratingOf(q room.Quality) (worst overview.Rating) {
	add := func(f overview.Figure, value float64, at time.Time) {
		r := overview.Rate(f, value)
		if r.Poor() {
			r.At = at
		}
		worst = worst.Worse(r)
	}
	var always time.Time

	if o := q.LongestOutage; o != nil {
		add(overview.Outage, float64(o.DurationMs)/1000, o.At)
	}
	if w := q.WorstTenSeconds; w != nil && w.Direction == "uplink" {
		add(overview.LossIn, w.Loss, w.At)
	} else if w != nil {
		add(overview.LossOut, w.Loss, w.At)
	}
	// The first media also wait for a muted track to be unmuted, which is no fault of the connection.
	if ms := cmp.Or(q.ConnectMs, q.TimeToFirstMediaMs); ms != nil {
		add(overview.Connect, float64(*ms)/1000, always)
	}
	if q.Uplink != nil {
		add(overview.LossIn, q.Uplink.Loss, always)
	}
	if q.Downlink != nil {
		add(overview.LossOut, q.Downlink.Loss, always)
	}
	if q.RoundTrip != nil {
		add(overview.RoundTrip, q.RoundTrip.MeanMs/1000, always)
	}
	if a := q.Audio; a != nil && a.PlayedMs > 0 {
		add(overview.Concealed, float64(a.ConcealedMs)/float64(a.PlayedMs), always)
	}
	if v := q.Video; v != nil && v.PlayedMs > 0 {
		add(overview.Frozen, float64(v.FrozenMs)/float64(v.PlayedMs), always)
	}
	return worst
}

func connectionRating(c room.Connection) overview.Rating {
	return ratingOf(c.Quality).Worse(c.WorstRating)
}

// RoomQuality is the worst connection of a room, by the newest measurement.
type RoomQuality struct {
	RoomID  room.ID `json:"roomId"`
	Quality string  `json:"quality"`
	Why     string  `json:"why"`
}

// QualityList has the rooms with a measured peer, the worst first.
type QualityList struct {
	Rooms        []RoomQuality `json:"rooms"`
	MissingNodes []MissingNode `json:"missingNodes"`
}

// MaxQualities bounds a QualityList.
const MaxQualities = 500

func (s *Service) ownQualities(q query) share {
	s.ratings.mu.Lock()
	all := s.ratings.rooms // Measured replaces the map, and never changes it
	s.ratings.mu.Unlock()

	ids := q.Only
	if len(ids) == 0 {
		ids = slices.Collect(maps.Keys(all))
	}
	var list []RoomQuality
	for _, id := range ids {
		if r, measured := all[id]; measured && !q.Rooms.Hides(string(id)) {
			list = append(list, RoomQuality{id, r.Quality, r.Why()})
		}
	}
	return share{Qualities: worstFirst(list)}
}

// worstFirst also keeps only the worst entry of each room.
func worstFirst(all []RoomQuality) []RoomQuality {
	slices.SortFunc(all, func(a, b RoomQuality) int {
		return cmp.Or(overview.CompareQualities(a.Quality, b.Quality), cmp.Compare(a.RoomID, b.RoomID), cmp.Compare(a.Why, b.Why))
	})

	list, seen := []RoomQuality{}, map[room.ID]bool{}
	for _, r := range all {
		if !seen[r.RoomID] && len(list) < MaxQualities {
			list, seen[r.RoomID] = append(list, r), true
		}
	}
	return list
}

// Qualities is about some rooms, or without ids about all.
func (s *Service) Qualities(ctx context.Context, ids []room.ID) QualityList {
	all, gaps := s.gather(ctx, requestQualities, query{Only: ids}, s.ownQualities)
	return QualityList{worstFirst(all.Qualities), gaps.MissingNodes}
}
