package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/room"
)

func TestRoomWithADialectWaitsForASlowMember(t *testing.T) {
	for dialect, waits := range map[string]bool{"": false, "test": true} {
		synctest.Test(t, func(t *testing.T) {
			ms := meshOf(t, 2)
			ms[0].local.drain(true) // so that the other member gets the room
			ms[0].members.Record("f2@h", func(p *membership.Probe) { p.Info.Dialects = []string{"test"} })
			ms[1].hook(func(what string) {
				if strings.HasPrefix(what, "gen ") {
					time.Sleep(3 * time.Second)
				}
			})
			_, err := ms[0].router.Create(t.Context(), room.Config{RoomID: "r", Dialect: dialect})
			ms[1].hook(nil)
			time.Sleep(time.Minute)
			if got := copies(ms, "r"); got != 1 || (err == nil) != waits {
				t.Errorf("dialect %q: %d rooms, %v", dialect, got, err)
			}
		})
	}
}
