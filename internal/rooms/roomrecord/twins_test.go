package roomrecord

import (
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// The node of the older room may have merged the newer one before it sends its own.
func TestAbsorbedLivesReachTheOtherCopies(t *testing.T) {
	older, newer := newDesk(room.Config{}), newDesk(room.Config{})
	life := older.Life.At.Time
	newer.Life.At.Time += 1000
	e := older.edit()
	e.Merge(newer.Whole())
	for name, u := range map[string]Update{"whole": older.Whole(), "change": e.Effects.Updates[0]} {
		other := &desk{Header: newer.Header, now: newer.now}
		other.edit().Merge(u)
		if !other.Continues(life) {
			t.Errorf("%s: the invitations of the older room have ended", name)
		}
	}
	newer.edit().End(room.RoomEnded)
	newer.edit().Merge(older.Whole())
	if newer.Continues(life) {
		t.Error("a deleted room continues")
	}
}
