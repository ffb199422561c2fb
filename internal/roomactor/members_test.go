package roomactor

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

func TestSnapshotsKeepTheirPeers(t *testing.T) {
	var ms members
	put := func(id, status string) { ms.put(roomrecord.Stamp{}, room.Peer{ID: id, Status: status}) }
	var snapshots []*snapshot
	for _, change := range []func(){
		func() { put("b", "new") },
		func() { put("d", "new") },
		func() { put("b", "changed") },
		func() { put("c", "returned") },
		func() { ms.remove("d"); put("e", "new") },
	} {
		change()
		snapshots = append(snapshots, ms.snapshot(room.Room{}))
	}
	for i, want := range []string{"b new", "b new d new", "b changed d new", "b changed c returned d new", "b changed c returned e new"} {
		var got []string
		for _, p := range snapshots[i].room().Peers {
			got = append(got, p.ID, p.Status)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("snapshot %d has %v, want %s", i, got, want)
		}
	}
	if snapshots[0].copies != snapshots[1].copies || snapshots[1].peers.find("d") != snapshots[2].peers.find("d") {
		t.Error("a change has copied other peers")
	}
}
