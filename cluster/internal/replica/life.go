package replica

import (
	"slices"

	"github.com/fjord-media/fjord/room"
)

// Life is as in room.Lives. room.ErrNotFound.
func (r *Replica) Life(id room.ID) (int64, error) {
	s, err := r.find(id)
	if err != nil {
		return 0, err
	}
	return s.Life.At.Time, nil
}

// Continues reports whether a room exists and is the one with this life. 0 is any life.
func (r *Replica) Continues(id room.ID, life int64) bool {
	s, err := r.find(id)
	return err == nil && s.continues(life)
}

// continues compares with known lives only. A life that is merely later than Deleted proves
// nothing, because nodes forget deletions.
func (s *state) continues(life int64) bool {
	return life == 0 || life == s.Life.At.Time || slices.ContainsFunc(s.absorbed, func(at Stamp) bool { return at.Time == life })
}

// absorb records the lives that a merge has replaced without ending them.
func (s *state) absorb(lives ...Stamp) {
	for _, life := range lives {
		if life != s.Life.At && !s.over(life) && !slices.Contains(s.absorbed, life) {
			s.absorbed = append(s.absorbed, life)
		}
	}
	s.absorbed = slices.DeleteFunc(s.absorbed, s.over)
}
