package callreport

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

func TestFloodOfOneProjectEvictsOnlyItsOwnReports(t *testing.T) {
	const loud, quiet = project.ID("loud_paaaaaaaaaa"), project.ID("quiet_paaaaaaaaaa")
	inLab(t, 2, 50_000, func(l *lab) {
		l.nodes[0].join(room.ID(quiet.Room("r")), 1, "anna", "p")(room.NodeLost)
		for i := range 500 {
			l.nodes[0].join(room.ID(loud.Room(fmt.Sprint(i))), 1, "anna", "p")(room.NodeLost)
		}
		l.nodes[0].join(room.ID(loud.Room("live")), 1, "anna", "p")

		for _, n := range l.nodes {
			list := n.Rooms(project.Only(l.t.Context(), quiet), "anna", 0, 1)
			if len(list.Rooms) != 1 || project.Of(list.Rooms[0].RoomID) != quiet || list.More || list.EvictedUntil != nil {
				t.Errorf("the quiet project gets %+v", list)
			}
			if list = n.Rooms(project.Only(l.t.Context(), loud), "", 0, 1); !list.More || list.EvictedUntil == nil {
				t.Errorf("the loud project gets %+v", list)
			}
		}
	})
}
