package absence

import (
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/tombstone"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
)

func createHeld(t *testing.T, a *Reconciler) roomactor.Holding {
	t.Helper()
	if _, err := a.Rooms.Create(t.Context(), room.Config{RoomID: "r"}); err != nil {
		t.Fatal(err)
	}
	h, _ := a.Rooms.Holding("r")
	return h
}

func TestWhichRoomsEndWithANewTombstone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now, old := time.Now().UnixMicro(), time.Now().Add(-2*membership.SuspectAfter).UnixMicro()
		for name, c := range map[string]struct {
			entry tombstoneEntry
			room  roomactor.Holding
			want  bool
		}{
			"an old room":                  {tombstoneEntry{Deleted: true}, roomactor.Holding{Life: old}, true},
			"a new room":                   {tombstoneEntry{Deleted: true}, roomactor.Holding{Life: now}, false},
			"a restored room":              {tombstoneEntry{Deleted: true}, roomactor.Holding{Life: now, Stored: true}, true},
			"a room in a merge":            {tombstoneEntry{Deleted: true, Merging: true}, roomactor.Holding{Life: now}, true},
			"release 0.5.0, a running one": {tombstoneEntry{}, roomactor.Holding{Life: old}, false},
			"release 0.5.0, suspended":     {tombstoneEntry{}, roomactor.Holding{Life: now, Suspended: true}, true},
		} {
			if got := endsAtOnce(c.entry, c.room); got != c.want {
				t.Errorf("%s: ends: %t", name, got)
			}
		}
	})
}

// The tombstone is from release 0.5.0, whose clock is ahead, and stands for the creation of this room.
func TestRoomOutlastsATombstoneThatItsNodeHasSeen(t *testing.T) {
	a := connected(t, 1)[0]
	h := createHeld(t, a)
	seen := foundTombstone{Key: "r", Time: h.Life + time.Minute.Microseconds()}
	if _, err := a.add(t.Context(), seen.tombstoneEntry); err != nil || !a.Rooms.Has("r") {
		t.Fatalf("the room has ended with the new tombstone: %v", err)
	}
	if err := a.applyOne(t.Context(), seen, h); err != nil || !a.Rooms.Has("r") {
		t.Fatalf("the room has ended with the same tombstone after a reconnect: %v", err)
	}
	seen.Time++
	if err := a.applyOne(t.Context(), seen, h); err != nil || a.Rooms.Has("r") {
		t.Errorf("the room outlasts a later tombstone: %v", err)
	}
}

// The newer room may already have a copy of the peer.
func TestDeletionOfAPeerIsRecordedDuringAHandover(t *testing.T) {
	a := connected(t, 1)[0]
	a.merging.Store(room.ID("merging"), true)
	for id, want := range map[room.ID]bool{"merging": true, "other": false} {
		a.RecordTwinDeletion(t.Context(), localrooms.Deletion{Room: id, Member: "peer", Began: time.Now()})
		if got := a.table.Deleted(id, "peer") != 0; got != want {
			t.Errorf("%s: recorded: %t", id, got)
		}
	}
}

func TestTableIsIncompleteWhenAnAbsentNodeHasMissedTooMuch(t *testing.T) {
	a := connected(t, 1)[0]
	a.table.Begin(time.Now())
	a.table.RaiseClusterSize(2)
	a.missed.Store(tombstone.Limit - 2)
	for _, complete := range []bool{true, false} {
		a.set(a.newEntry("r", "", time.Now()))
		if got := a.table.CompleteSince() != 0; got != complete {
			t.Errorf("after %d missed tombstones, complete: %t", a.missed.Load(), got)
		}
	}
}

// The other node has no room with that id, so room.ErrNotFound shows that the room was sent.
func TestRoomIsHandedOverOnlyIfNoDeletionCanBeMissing(t *testing.T) {
	nodes := connected(t, 2)
	a := nodes[0]
	a.table.Begin(time.Now())
	h := createHeld(t, a)
	other, _ := a.Members.Remote(nodes[1].Self)
	for newer, want := range map[int64]error{a.table.CompleteSince() - 1: nil, math.MaxInt64: room.ErrNotFound} {
		if err := a.handOver(t.Context(), other, h, newer); !errors.Is(err, want) {
			t.Errorf("to a room from %d: %v, want %v", newer, err, want)
		}
	}
}

// The room may run on a node that this one has not connected to yet.
func TestRejoiningNodeRefusesTheDeletionOfAnUnknownRoom(t *testing.T) {
	a := connected(t, 1)[0]
	a.Directory.Rejoining.Store(true)
	err := a.RecordDeletion(t.Context(), localrooms.Deletion{Room: "r", Began: time.Now(), Result: room.ErrNotFound})
	if at := a.table.Deleted("r", ""); !errors.Is(err, room.ErrCatchingUp) || at != 0 {
		t.Errorf("%v, with a tombstone at %d", err, at)
	}
}

func TestNewTombstoneRemovesAPeerOfARunningRoom(t *testing.T) {
	a := connected(t, 1)[0]
	createHeld(t, a)
	peer, err := a.Rooms.AddPeer(t.Context(), "r", room.PeerConfig{Type: room.PeerWebRTC})
	if err != nil {
		t.Fatal(err)
	}
	_, err = a.add(t.Context(), a.newEntry("r", peer.ID, time.Now()))
	if h, held := a.Rooms.Holding("r"); err != nil || !held || len(h.Members) != 0 {
		t.Errorf("%v, and the room has %q", err, h.Members)
	}
}

func TestNodeRelaysTheTombstonesOfOthers(t *testing.T) {
	nodes := connected(t, 2)
	relay, deleter := nodes[0], nodes[1]
	deleter.set(deleter.newEntry("r", "", time.Now()))
	found, err := relay.read(t.Context(), tombstoneQuery{From: "third@localhost", Keys: []string{"r"}, Relay: true})
	if err != nil || len(found) != 1 || found[0].Time != deleter.table.Time("r") {
		t.Errorf("%+v, %v", found, err)
	}
}

// A node that was paused has kept its connection, and has not seen the other node as suspect.
func TestSuspectNodeAppliesTheTombstonesThatItHasMissed(t *testing.T) {
	nodes := connected(t, 2)
	deleter, paused := nodes[0], nodes[1]
	<-paused.applyFrom(nodes[0].Self) // once for the connection
	_, err := paused.Rooms.Create(t.Context(), room.Config{RoomID: "r"})
	if err != nil {
		t.Fatal(err)
	}
	deleter.set(deleter.newEntry("r", "", time.Now().Add(time.Millisecond)))
	err = deleter.Client.AskJSON(t.Context(), paused.Self, tombstoneApply, applyRequest{From: nodes[0].Self}, new(bool))
	if err != nil || !paused.Rooms.Has("r") {
		t.Fatalf("a request without Again has applied the tombstones a second time, or has failed: %v", err)
	}
	deleter.ExchangeAgain(t.Context(), paused.Self)
	if paused.Rooms.Has("r") {
		t.Error("the deleted room still runs")
	}
}
