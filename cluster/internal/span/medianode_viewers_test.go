package span

import (
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestViewerOfAnAudienceJoinsWithoutAReconciliation(t *testing.T) {
	var reconciliations atomic.Int32
	n := startLoneNode(t, onReconciliation(func() { reconciliations.Add(1) }))
	p := locked(n.shared, func() *part {
		p := n.media.partOf("r")
		p.paused = true // so that only joins reconcile it
		return p
	})

	for _, c := range []struct {
		name     string
		audience int64
		hidden   bool
		want     int32
	}{
		{"the first viewer", 0, true, 1},
		{"a viewer of a small audience", minAudience - 1, true, 1},
		{"a viewer of a large one", minAudience, true, 0},
		{"a speaker", minAudience, false, 1},
	} {
		peer := n.add(room.PeerConfig{Identity: room.Identity{Hidden: c.hidden}})
		p.viewers.Store(c.audience)

		_, err := n.Rooms.Join(t.Context(), "r", peer, absentSocket{})
		n.want(err, nil)
		if got := reconciliations.Swap(0); got != c.want {
			t.Errorf("%s: %d reconciliations, want %d", c.name, got, c.want)
		}
	}
}
