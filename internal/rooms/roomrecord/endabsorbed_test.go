package roomrecord

import (
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/grant"
)

// The peer of the newer room has merged into that of the older one, whose deletion becomes known only then.
func TestLateDeletionEndsAMergedPeerOnlyIfItHasAKey(t *testing.T) {
	for _, keyed := range []bool{false, true} {
		l := newTwinLab(t, func(l *twinLab) {
			withoutAudio(l)
			if keyed {
				l.must(l.Do(room.Retain{Peer: "old"}))
			}
		})
		l.must(l.Do(room.Absorb{Records: l.older.Export()}))
		EndAbsorbed(l.Edit, l.older.Life.At.Time) // of a room before both
		l.wants(grant.Video, "old")
		EndAbsorbed(l.Edit, l.Life.At.Time)
		if keyed {
			l.wants(0)
		} else {
			l.wants(grant.Video, "old")
		}
	}
}
