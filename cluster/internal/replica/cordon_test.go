package replica

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// A cordoned node takes no room of a lost or draining node, unless it is the only one left.
func TestCordonedNodeTakesOverLast(t *testing.T) {
	const rooms = 20
	for name, tt := range map[string]struct {
		nodes    int
		draining bool
		want     int // rooms on the cordoned node
	}{
		"the owner is lost": {nodes: 3},
		"the owner drains":  {nodes: 3, draining: true},
		"no other node":     {nodes: 2, want: rooms},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSim(t, tt.nodes)
			owner, cordoned := s.nodes[0], s.nodes[1]
			s.cordoned = cordoned.self
			for i := range rooms {
				if err := owner.Create(room.Config{RoomID: room.ID(fmt.Sprint("r", i))}); err != nil {
					t.Fatal(err)
				}
			}
			s.flush()
			if owner.draining = tt.draining; !tt.draining {
				owner.side = 1
				cordoned.prove()
			}
			s.run(5)
			if got, last := len(cordoned.Hosted()), len(s.nodes[tt.nodes-1].Hosted()); got != tt.want || last != rooms {
				t.Errorf("%d rooms on the cordoned node, want %d; %d on the last node", got, tt.want, last)
			}
		})
	}
}
