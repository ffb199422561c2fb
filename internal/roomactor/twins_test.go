package roomactor

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// recordedDeletions has times by member.
type recordedDeletions struct {
	since int64
	times map[string]int64
}

func (d recordedDeletions) Deleted(_ room.ID, member string) int64 { return d.times[member] }
func (d recordedDeletions) CompleteSince() int64                   { return d.since }

// twinRooms returns a node with the room "r", and the handover of an older room with that id and one peer.
func twinRooms(t *testing.T) (newer *node, handover room.Action, peer string) {
	t.Helper()
	older := boot(t, t.TempDir())
	older.create(t, room.Config{RoomID: "r", Persistent: true})
	added, err := older.AddPeer(t.Context(), "r", room.PeerConfig{Type: room.PeerWebRTC})
	must(t, err)
	handover, err = older.Handover(t.Context(), Holding{ID: "r"})
	must(t, err)
	newer = boot(t, t.TempDir())
	newer.create(t, room.Config{RoomID: "r", Persistent: true})
	return newer, handover, added.ID
}

func TestRoomAbsorbsNothingThatMayHaveBeenDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		since                    int64
		roomDeleted, peerDeleted bool
		absorbs                  bool
	}{
		"nothing was deleted":                     {since: 1, absorbs: true},
		"the room was deleted":                    {since: 1, roomDeleted: true},
		"the peer was deleted":                    {since: 1, peerDeleted: true},
		"no deletions were recorded":              {since: 0},
		"the record begins after the room's life": {since: math.MaxInt64},
	} {
		t.Run(name, func(t *testing.T) {
			n, handover, peer := twinRooms(t)
			life, err := n.Life(t.Context(), "r")
			must(t, err)
			deletions := recordedDeletions{c.since, map[string]int64{}}
			if c.roomDeleted {
				deletions.times[""] = life
			}
			if c.peerDeleted {
				deletions.times[peer] = life
			}
			n.SetDeletions(deletions)
			must(t, n.Moderate(t.Context(), "r", handover))
			found, err := n.Get(t.Context(), "r")
			must(t, err)
			if got := slices.ContainsFunc(found.Peers, func(p room.Peer) bool { return p.ID == peer }); got != c.absorbs {
				t.Errorf("the room has the peers %+v", found.Peers)
			}
		})
	}
}

// The older room yields after a success, and a node that stops may not keep the newer one.
func TestStoppingNodeAbsorbsNoRoom(t *testing.T) {
	n, handover, _ := twinRooms(t)
	n.stopped.Store(true)
	if err := n.Moderate(t.Context(), "r", handover); !errors.Is(err, room.ErrUnreachable) {
		t.Error(err)
	}
}
