package roomrecord

import (
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// A node of release 1528153 passes on only the fields that it knows.
func TestHiddenOutlastsAnOlderNode(t *testing.T) {
	p := Peer{ID: "viewer", Muted: Register[[]string]{Value: []string{hiddenMark}}}
	p.Expand()
	p.Grants.merge(grantsOf(Register[room.Permissions]{Stamp{Time: 1}, room.Permissions{Subscribe: new(true)}}), false)
	p.summarize()
	if passed := (Peer{ID: p.ID, Permissions: p.Permissions, Muted: p.Muted}); !passed.Config().Identity.Hidden || !passed.Snapshot().Identity.Hidden {
		t.Errorf("not hidden: %+v", passed)
	}
}
