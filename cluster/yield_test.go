package cluster

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/room"
)

// A node that was paused has kept its connection, and has not seen the other node as suspect.
func TestSuspectNodeAppliesTheTombstonesThatItHasMissed(t *testing.T) {
	nodes := newLab(t).fjords(t, 2)
	deleter, paused := nodes[0].router.absence, nodes[1]
	<-paused.router.absence.applyFrom(nodes[0].name) // once for the connection
	_, err := paused.rooms.Create(t.Context(), room.Config{RoomID: "r"})
	if err != nil {
		t.Fatal(err)
	}
	deleter.set(deleter.newEntry("r", "", time.Now().Add(time.Millisecond)))
	err = deleter.client.AskJSON(t.Context(), paused.name, tombstoneApply, applyRequest{From: nodes[0].name}, new(bool))
	if err != nil || !paused.rooms.Has("r") {
		t.Fatalf("a request without Again has applied the tombstones a second time, or has failed: %v", err)
	}
	deleter.exchangeAgain(t.Context(), paused.name)
	if paused.rooms.Has("r") {
		t.Error("the deleted room still runs")
	}
}
