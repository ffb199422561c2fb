package replica

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// expectEnd checks that something ends after so many seconds, to within the ticks of the simulation.
func (s *sim) expectEnd(seconds int, exists func() bool) {
	s.t.Helper()
	if s.run(seconds - 3); !exists() {
		s.t.Fatal("it has ended early")
	}
	if s.run(6); exists() {
		s.t.Fatal("it has not ended")
	}
}

func TestTimersOutlastARollingRestart(t *testing.T) {
	s := newSim(t, 2)
	wantError(t, s.nodes[0].Create(room.Config{RoomID: "r", PeerlessPurgeTimeout: new(200), PeerDisconnectedTimeout: new(150)}), nil)
	_, _ = s.nodes[0].AddPeer("r", "p", room.PeerConfig{})
	for i := range s.nodes {
		s.run(40)
		s.start(i).skew = time.Duration(i) * time.Hour
	}
	s.expectEnd(70, func() bool { return s.nodes[0].Knows("r", "p") })
	s.expectEnd(197, func() bool { return s.nodes[0].Knows("r", "") }) // the removal has started it again
}

// The disk of the second node says that the room has been empty for long, but it has missed a call.
func TestStaleDiskEndsNoRoomEarly(t *testing.T) {
	s := newSimWithDisks(t, 2)
	n := s.nodes[0]
	wantError(t, n.Create(room.Config{RoomID: "r", Persistent: true, PeerlessPurgeTimeout: new(500)}), nil)
	s.run(2)
	s.nodes[1].simDisk().flush()
	stale := s.nodes[1].simDisk().backup()
	s.start(1)
	s.run(300)
	_, _ = n.AddPeer("r", "guest", room.PeerConfig{Invited: true})
	s.run(130) // it expires after 30 s, and its tombstone a minute later
	s.boot(1, stale)
	s.run(2)
	s.start(0)
	s.expectEnd(398, func() bool { return s.nodes[1].Knows("r", "") })
}

func TestPanicAfterAChangeEndsOnlyItsRoom(t *testing.T) {
	s := meeting(t, 2, room.Config{})
	n := s.nodes[0]
	createRooms(n, "other", 1)
	s.run(1)
	s.outside, s.expectsPanic = nil, true
	wantError(t, n.Edit("r", func(e *roomrecord.Edit) error {
		_, _ = e.AddPeer("late", room.PeerConfig{})
		panic("after a change")
	}), room.ErrNotFound)
	s.run(2)
	s.webhooks("PeerAdded PeerDeleted PeerDeleted PeerDeleted RoomCrashed")
	crashed, _ := s.nodes[1].events[len(s.nodes[1].events)-1].(room.RoomCrashed)
	if s.checkAgreement(nil); rooms(s.nodes[1]) != "other0" || room.EndReason(crashed.Reason) != room.Crashed {
		t.Errorf("rooms %q, reason %v", rooms(s.nodes[1]), crashed.Reason)
	}
}
