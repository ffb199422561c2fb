package hls

import (
	"slices"
	"testing"
)

func TestPanicOverOneLeftoverSparesTheOthers(t *testing.T) {
	var l Leftovers
	l.add(&leftover{room: "bad", release: func() {}})
	l.add(&leftover{room: "good", release: func() {}})

	l.Sweep(0, Runs{}, func(room, _ string) bool {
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
