package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/room"
)

func TestRoomWithADialectWaitsForASlowMember(t *testing.T) {
	for dialect, want := range map[string]int{"": 0, "test": 1} {
		synctest.Test(t, func(t *testing.T) {
			ms := meshOf(t, 2)
			r := ms[0].router
			p := &creation{Router: r, cfg: room.Config{RoomID: "r", Dialect: dialect}, candidates: r.members.Candidates(time.Now())}
			ms[1].hook(func(string) { time.Sleep(3 * time.Second) })
			_, err := p.createOn(t.Context(), "f2@h", func(placement.Outcome) {})
			ms[1].hook(nil)
			time.Sleep(time.Minute)
			if got := copies(ms, "r"); got != want || (err == nil) != (want == 1) {
				t.Errorf("dialect %q: %d rooms, %v", dialect, got, err)
			}
		})
	}
}
