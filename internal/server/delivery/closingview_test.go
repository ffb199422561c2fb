package delivery

import (
	"testing"
	"time"
)

func TestWhenANodeClosesRooms(t *testing.T) {
	origins := map[string]bool{"a": true, "b": true, "c": true}
	for name, c := range map[string]struct {
		view    closingView
		decides bool
		turn    int
	}{
		"all have returned":        {closingView{responding: map[string]uint32{"a": 1, "c": 1}}, true, 2},
		"one may yet return":       {closingView{responding: map[string]uint32{"c": 1}, reached: true, running: time.Minute}, false, 1},
		"one stays away":           {closingView{responding: map[string]uint32{"c": 1}, running: absenceWait}, true, 1},
		"alone, with clients":      {closingView{reached: true, running: absenceWait}, true, 1},
		"alone, and maybe cut off": {closingView{running: time.Hour}, false, 1},
	} {
		c.view.self, c.view.origins = "b", origins
		if c.view.decides() != c.decides || c.view.turn() != c.turn {
			t.Errorf("%s: decides %t, turn %d", name, c.view.decides(), c.view.turn())
		}
	}
}
