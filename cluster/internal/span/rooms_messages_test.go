package span

import (
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/sfu"
)

func TestWhichPeersReceiveMessages(t *testing.T) {
	up, down := []sfu.TrunkStatus{{Node: "b", Up: true}}, []sfu.TrunkStatus{{Node: "b"}}
	for name, c := range map[string]struct {
		presence replica.Presence
		trunks   []sfu.TrunkStatus
		want     bool
	}{
		"on this node":             {replica.Presence{Seat: nodeC, Connected: true}, nil, true},
		"behind a link":            {replica.Presence{Seat: nodeB, Connected: true}, up, true},
		"behind a link, and gone":  {replica.Presence{Seat: nodeB}, up, false},
		"interrupted":              {replica.Presence{Seat: nodeB, Connected: true, Interrupted: true}, up, false},
		"the link is down":         {replica.Presence{Seat: nodeB, Connected: true}, down, false},
		"it will fetch the missed": {replica.Presence{Seat: nodeB, Connected: true, Resumes: true, Since: 1}, down, true},
	} {
		if got := receivesMessages(c.presence, nodeC, c.trunks); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
