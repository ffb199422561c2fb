package roomrecord

import "slices"

// Continues compares with known lives only. A life that is merely later than Deleted proves
// nothing, because nodes forget deletions.
func (s *Record) Continues(life int64) bool {
	return life == 0 || life == s.Life.At.Time || slices.ContainsFunc(s.absorbed, func(at Stamp) bool { return at.Time == life })
}

// Lives lists those that the room Continues, with the present one first.
func (s *Record) Lives() []int64 {
	lives := []int64{s.Life.At.Time}
	for _, at := range s.absorbed {
		lives = append(lives, at.Time)
	}
	return lives
}

// absorb records the lives that a merge has replaced without ending them, and returns the new ones.
func (s *Record) absorb(lives ...Stamp) (added []Stamp) {
	for _, life := range lives {
		if life != s.Life.At && !s.Over(life) && !slices.Contains(s.absorbed, life) {
			s.absorbed, added = append(s.absorbed, life), append(added, life)
		}
	}
	s.absorbed = slices.DeleteFunc(s.absorbed, s.Over)
	return added
}
