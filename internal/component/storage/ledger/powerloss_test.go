package ledger

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

func TestPartsAreKnownAfterAPowerLoss(t *testing.T) {
	w := newWorld(t)
	var disks []*powerloss.Disk
	for _, n := range w.nodes {
		disks = append(disks, powerloss.Watch(t, n.root))
	}
	w.nodes[0].begin(true)()
	w.nodes[1].begin(false)
	w.pass(period)
	for i, n := range w.nodes {
		n.root = disks[i].Synced()
		n.restart()
		got := n.Manifests("r")
		if len(got) != 1 || len(got[0].Parts) != 2 {
			t.Errorf("node %s has %+v", n.name, got)
		}
	}
}
