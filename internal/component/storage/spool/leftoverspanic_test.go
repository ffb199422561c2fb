package spool

import (
	"slices"
	"testing"
)

func TestPanicOverOneLeftoverSparesTheOthers(t *testing.T) {
	var l Leftovers
	l.Add(&Leftover{Room: "bad", Release: func() {}})
	l.Add(&Leftover{Room: "good", Release: func() {}})

	l.Sweep(0, nil, func(room, _ string) bool {
		if room == "bad" {
			panic("bug")
		}
		return true
	})

	rooms := l.Rooms()
	if !slices.Equal(rooms, []string{"bad"}) {
		t.Errorf("the leftovers are of the rooms %v, want only the failed one", rooms)
	}
}
