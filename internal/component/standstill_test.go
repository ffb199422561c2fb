package component

import (
	"testing"
	"time"
)

func TestOnlyALongStandstillIsNamed(t *testing.T) {
	from := time.Date(2027, 1, 1, 13, 0, 4, 0, time.FixedZone("", 3600))
	for lasted, want := range map[time.Duration]string{
		minStandstill - 1: "",
		minStandstill:     "the node stood still for 3.0 s from 2027-01-01T12:00:04.000Z, so media may be missing",
	} {
		s := NewSeat(SeatOptions{})
		s.NoteStandstill(from, lasted)
		if got := s.Problem().Past; got != want {
			t.Errorf("after %s: %q", lasted, got)
		}
	}
}
