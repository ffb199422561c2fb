package replica

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// A node gets a room and is cut off, both between two ticks of the owner.
func TestTombstoneIsKeptAfterBriefContact(t *testing.T) {
	for name, prepare := range map[string]func(*sim){
		"the clock steps forward": func(s *sim) { s.nodes[0].skew = time.Hour },
		"the node is new":         func(s *sim) { s.start(1) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSim(t, 2)
			s.run(1)
			prepare(s)
			createRooms(s.nodes[0], "r", 1)
			s.flush()
			s.nodes[1].side = 1
			s.relink()
			if err := s.nodes[0].Delete("r0", false); err != nil {
				t.Fatal(err)
			}
			s.run(100)
			s.heal()
			s.run(5)
			s.checkAgreement(map[*simNode][]string{s.nodes[0]: {"r0"}})
		})
	}
}

// The other node's heartbeats still count, but it has not received the deletion.
func TestTombstoneIsKeptUntilItIsAcknowledged(t *testing.T) {
	for name, pass := range map[string]func(*sim){
		"one direction stalls": func(s *sim) {
			s.stalled[link{s.nodes[0], s.nodes[1]}] = true
			s.run(100)
		},
		"the process is paused": func(s *sim) {
			s.now = s.now.Add(time.Hour)
			s.nodes[0].tick()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := meeting(t, 2, room.Config{})
			s.run(1)
			if err := s.nodes[0].RemovePeer("r", "n1", ""); err != nil {
				t.Fatal(err)
			}
			pass(s)
			s.disconnect(s.nodes[0], s.nodes[1])
			s.heal()
			s.run(100)
			s.checkAgreement(map[*simNode][]string{s.nodes[0]: {"r/n1"}})
			if s.nodes[0].Tombstones.Deleted("r", "n1") {
				t.Error("the tombstone stays after its acknowledgement")
			}
		})
	}
}

// expiringPeer has a peer p whose timeout has just removed it on the owner, and on no other node yet.
func expiringPeer(t *testing.T) *sim {
	s := meeting(t, 2, room.Config{PeerDisconnectedTimeout: new(5)})
	if _, err := s.nodes[0].AddPeer("r", "p", room.PeerConfig{}); err != nil {
		t.Fatal(err)
	}
	s.flush()
	s.now = s.now.Add(6 * time.Second)
	s.nodes[0].tick()
	return s
}

func TestConnectedPeerReturnsAfterTheOwnerHasForgottenIt(t *testing.T) {
	s := expiringPeer(t)
	s.nodes[1].connect("r", "p")
	s.nodes[0].rooms["r"].Drop(s.nodes[0].rooms["r"].Entry("p"))
	s.run(3)
	if s.checkAgreement(nil); !s.nodes[0].heard["r/p/connected"] {
		t.Error(s.nodes[0].heard.facts())
	}
}

func TestOwnerCorrectsAStaleCopyOfAnExpiredPeer(t *testing.T) {
	s := expiringPeer(t)
	other := s.nodes[1]
	stale := other.message(other.rooms["r"].Whole())
	s.flush()
	other.rooms["r"].Drop(other.rooms["r"].Entry("p"))
	other.Receive(roomrecord.NodeOf("returning", 1), stale)
	s.run(1)
	s.checkAgreement(map[*simNode][]string{other: {"r/p"}})
}
