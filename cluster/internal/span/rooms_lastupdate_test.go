package span

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLeaveWaitsOnlyBesideAnOlderNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := wire(Options{})
		for _, c := range []struct {
			name string
			beat beat
			want time.Duration
		}{{"new", beat{Leaves: true}, 0}, {"old", beat{}, lastUpdateLead}} {
			s.members.byName[c.name] = &member{beat: c.beat}
			began := time.Now()
			s.Rooms.AwaitOlderNodes()
			if took := time.Since(began); took != c.want {
				t.Errorf("with the %s node: %v, want %v", c.name, took, c.want)
			}
		}
	})
}
