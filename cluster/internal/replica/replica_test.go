package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
)

// Requests, clients, restarts, splits and wrong proofs of death in random order, with skewed clocks
// and with partial partitions, stalled and reset connections, and long absences. Each event is checked when it is heard.
func TestRandomHistories(t *testing.T) {
	seeds := uint64(150)
	if testkit.Soak() {
		seeds = 20_000
	}
	eachSeed(t, seeds, func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := newSim(t, 2+random.IntN(3))
		removed := map[*simNode][]string{}
		for step := range 300 {
			s.randomStep(random, fmt.Sprint(step), removed)
		}
		s.flush()
		s.heal()
		s.run(30)
		s.checkAgreement(removed)
	})
}

func (s *sim) randomStep(random *rand.Rand, name string, removed map[*simNode][]string) {
	i := random.IntN(len(s.nodes))
	n, id, peer := s.nodes[i], room.ID(fmt.Sprint("r", random.IntN(2))), ""
	other := s.nodes[random.IntN(len(s.nodes))]
	s.relink()
	if r, _ := n.Get(id); len(r.Peers) > 0 {
		peer = r.Peers[random.IntN(len(r.Peers))].ID
	}
	switch x := random.IntN(100); {
	case x < 4:
		_ = n.Create(room.Config{RoomID: id, MaxPeers: new(4), PeerlessPurgeTimeout: new(6), PeerDisconnectedTimeout: new(5)})
	case x < 5:
		if n.Delete(id, false) != nil {
			_ = n.DeleteUnknown(id)
		}
	case x < 13:
		_, _ = n.AddPeer(id, "p"+name, room.PeerConfig{Invited: x%2 == 0})
	case x < 15:
		if n.RemovePeer(id, peer, "") == nil {
			removed[n] = append(removed[n], string(id)+"/"+peer)
		} else if r, _ := other.Get(id); len(r.Peers) > 0 {
			_ = n.DeleteUnknownPeer(id, r.Peers[0].ID)
		}
	case x < 17:
		_ = n.Do(id, room.SetPermissions{Peer: peer, Permissions: room.Permissions{Subscribe: new(x%2 == 0)}})
	case x < 26:
		n.Demand(id)
		n.connect(id, peer)
	case x < 32:
		n.Observe(peer, room.TrackAdded{ID: id, Track: room.Track{ID: "t" + name}}, "")
	case x < 35:
		n.Observe(peer, room.PeerDisconnected{ID: id}, "")
	case x < 36:
		n.Observe(peer, room.PeerCrashed{ID: id}, "")
	case x < 37:
		s.start(i)
		s.nodes[i].skew = time.Duration(random.IntN(200)-100) * time.Second
	case x < 38:
		n.side = random.IntN(2)
	case x < 39:
		s.cut[link{n, other}] = true
	case x < 40:
		s.stalled[link{n, other}] = true
	case x < 41:
		s.heal()
	case x < 44:
		n.prove()
	case x < 45:
		n.draining = !n.draining
	case x < 57:
		s.now = s.now.Add(time.Second)
		n.tick()
	case len(s.queue) == 0:
	case x < 60:
		s.disconnect(s.queue[0].from, s.queue[0].to)
	case x < 61:
		s.now = s.now.Add(2 * time.Hour)
		n.tick()
	case x < 63:
		n.Interrupt(id, peer, n.Now())
	case x < 67:
		s.flush()
	default:
		s.deliver(random.IntN(len(s.queue)))
	}
}

// checkAgreement: each room has one home; all nodes and listeners agree with it; the connected peers
// are those with a socket; and what a surviving node has removed is gone.
func (s *sim) checkAgreement(removed map[*simNode][]string) {
	var rooms []room.Room
	var sockets []string
	same := func(what string, want, got any) {
		// For two minutes after its start, a node dates a vacancy by its own disk.
		if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(room.Peer{}), cmpopts.IgnoreFields(room.Room{}, "Vacancy.Since")); diff != "" {
			s.t.Fatalf("%s:\n%s", what, diff)
		}
	}
	for _, n := range s.nodes {
		rooms = append(rooms, n.Hosted()...)
		same("metrics", factsOf(n.Hosted()), n.metrics.facts())
		for k := range n.sockets {
			sockets = append(sockets, k[0]+"/"+k[1]+"/connected")
		}
	}
	slices.Sort(sockets)
	same("sockets", fmt.Sprint(slices.DeleteFunc(factsOf(rooms), func(f string) bool { return !strings.HasSuffix(f, "/connected") })), fmt.Sprint(sockets))
	for _, n := range s.nodes {
		same("listener", factsOf(rooms), n.heard.facts())
		for _, want := range rooms {
			got, _ := n.Get(want.ID)
			same("room", want, got)
		}
		for _, path := range removed[n] {
			same(path+" is back", false, n.heard[path])
		}
	}
}

// meeting has room r at home on the first node, and a peer named after each node.
func meeting(t *testing.T, nodes int, cfg room.Config) *sim {
	s := newSim(t, nodes)
	cfg.RoomID = "r"
	_ = s.nodes[0].Create(cfg)
	for _, n := range s.nodes {
		if _, err := s.nodes[0].AddPeer("r", n.self.Name(), room.PeerConfig{}); err != nil {
			t.Fatal(err)
		}
		s.flush()
		n.connect("r", n.self.Name())
		s.flush()
	}
	s.webhooks("RoomCreated" + strings.Repeat(" PeerAdded PeerConnected", nodes))
	return s
}

// webhooks checks those since the last call.
func (s *sim) webhooks(want string) {
	s.t.Helper()
	if got := strings.Join(s.outside, " "); got != want {
		s.t.Errorf("webhooks %q, want %q", got, want)
	}
	s.outside = nil
}

// Events of the other nodes' peers do not wait for the owner's death, but its own peers stay connected until then.
func TestEventsResumeBeforeProofOfDeath(t *testing.T) {
	s := meeting(t, 3, room.Config{})
	s.start(0).side = 1
	s.nodes[1].Observe("n1", room.TrackAdded{ID: "r", Track: room.Track{ID: "t"}}, "") // reported to a dead owner
	s.run(5)
	if heard := s.nodes[2].heard; !heard["r/n1/t"] || !heard["r/n0/connected"] {
		t.Errorf("before the proof: %v", heard.facts())
	}
	s.webhooks("TrackAdded")
	s.heal()
	s.run(2)
	s.webhooks("PeerDisconnected")
	s.checkAgreement(nil)
}

func TestMistakenTakeoverIsNotNoticed(t *testing.T) {
	s := meeting(t, 3, room.Config{PeerlessPurgeTimeout: new(1), PeerDisconnectedTimeout: new(1)})
	s.nodes[0].side = 1
	s.run(30)
	s.heal()
	s.run(2)
	s.webhooks("")
	if s.checkAgreement(nil); len(s.nodes[0].Hosted()) != 0 || len(s.nodes[0].sockets) != 1 {
		t.Error("the former home does not go on as a seat")
	}
}

func TestWhatOnlyATimerRemovedComesBack(t *testing.T) {
	s := meeting(t, 3, room.Config{PeerlessPurgeTimeout: new(1), PeerDisconnectedTimeout: new(1)})
	alone := s.nodes[0]
	alone.side = 1
	alone.prove()
	_ = alone.RemovePeer("r", "n0", "")
	_ = alone.RemovePeer("r", "n1", "")
	s.run(10)
	if len(alone.heard) != 0 {
		t.Fatal(alone.heard.facts())
	}
	s.heal()
	s.run(5)
	if s.checkAgreement(nil); fmt.Sprint(alone.heard.facts()) != "[r r/n2 r/n2/connected]" {
		t.Error(alone.heard.facts())
	}
}

func TestReturningNodeDisturbsNobody(t *testing.T) {
	for _, c := range []struct {
		config    room.Config
		retracted string
	}{
		{room.Config{}, "PeerConnected PeerConnected"},
		{room.Config{PeerDisconnectedTimeout: new(1)}, "PeerAdded PeerConnected PeerAdded PeerConnected"},
		{room.Config{PeerlessPurgeTimeout: new(1)}, "RoomCreated PeerAdded PeerConnected PeerAdded PeerConnected"},
	} {
		s := meeting(t, 3, c.config)
		_ = s.nodes[0].RemovePeer("r", "n0", "")
		s.flush()
		s.nodes[0].side = 1
		for _, n := range s.nodes {
			n.prove()
			n.events = nil
		}
		s.run(10)
		s.outside = nil
		s.heal()
		s.run(5)
		s.checkAgreement(nil)
		s.webhooks(c.retracted)
		if heard := slices.Concat(s.nodes[1].events, s.nodes[2].events); len(heard) > 0 {
			t.Errorf("the side that stayed together has heard %#v", heard)
		}
	}
}

func TestNodeThatIsCutOffTakesOnlyWhatItIsAskedFor(t *testing.T) {
	s := newSim(t, 3)
	_ = errors.Join(s.nodes[0].Create(room.Config{RoomID: "a"}), s.nodes[1].Create(room.Config{RoomID: "b"}))
	s.flush()
	s.nodes[2].side = 1
	s.relink()
	s.nodes[2].Demand("b")
	s.run(30)
	if got := factsOf(s.nodes[2].Hosted()); !slices.Equal(got, []string{"b"}) {
		t.Error(got)
	}
}

// Making the claims takes longer than heirDelay, and so does reading those of the other heir.
func TestBusyHeirsClaimEachRoomOnce(t *testing.T) {
	const rooms = 100
	for _, silent := range []bool{false, true} {
		s := newSim(t, 3)
		for i := range rooms {
			_ = s.nodes[2].Create(room.Config{RoomID: room.ID(fmt.Sprint("room-", i*i))})
		}
		s.flush()
		s.nodes, s.claimTime = s.nodes[:2], heirDelay/10
		a, b := s.nodes[0], s.nodes[1]
		a.tick()
		a.tick()    // before it has read anything
		if silent { // b is heard, but never takes its turn
			s.now = s.now.Add(heirDelay)
			a.tick()
		} else {
			b.tick()
			// Both links carry a message per tick.
			for len(s.queue) > 0 {
				for _, n := range s.nodes {
					if i := slices.IndexFunc(s.queue, func(l letter) bool { return l.to == n }); i >= 0 {
						s.deliver(i)
					}
					n.tick()
				}
				s.now = s.now.Add(heirDelay / 5)
			}
		}
		if x, y := len(a.Hosted()), len(b.Hosted()); s.claims != rooms || x+y != rooms || (y == 0) != silent {
			t.Errorf("silent %t: %d claims, %d and %d rooms", silent, s.claims, x, y)
		}
	}
}

func TestRoomEndsWithItsLastNode(t *testing.T) {
	s := meeting(t, 2, room.Config{})
	s.nodes[0].HandOver("r")
	s.flush()
	s.webhooks("")
	s.nodes = s.nodes[1:]
	if s.relink(); s.nodes[0].HandOver("r") {
		t.Fatal("the last node has handed its room over")
	}
	s.nodes[0].latest["n0"] = "stopped"
	_ = s.nodes[0].Delete("r", true)
	s.webhooks("PeerDeleted PeerDeleted RoomCrashed")
	if s.run(100); len(s.nodes[0].rooms) != 0 {
		t.Error("it is remembered for ever")
	}
}

func TestInvitedPeersMakeRoom(t *testing.T) {
	s := meeting(t, 1, room.Config{MaxPeers: new(2)})
	for i, want := range []error{nil, nil, room.ErrPeerLimit} {
		if _, err := s.nodes[0].AddPeer("r", fmt.Sprint(i), room.PeerConfig{Invited: i == 0}); !errors.Is(err, want) {
			t.Errorf("peer %d: %v", i, err)
		}
	}
	s.webhooks("PeerAdded PeerDeleted PeerAdded")
}

// A life continues through a takeover and through the merge of two rooms, but not through a deletion.
func TestLifeContinues(t *testing.T) {
	s := newSim(t, 2)
	s.nodes[1].side = 1
	s.relink()
	var lives []int64
	for _, n := range s.nodes {
		_ = n.Create(room.Config{RoomID: "r"})
		life, _ := n.Life("r")
		lives = append(lives, life)
		s.run(1)
	}
	expect := func(when string, want error) {
		t.Helper()
		for i, life := range lives {
			if _, err := s.nodes[1].AddPeer("r", fmt.Sprint(when, i), room.PeerConfig{Life: life}); !errors.Is(err, want) {
				t.Errorf("%s, life %d: %v, want %v", when, i, err, want)
			}
		}
	}
	s.heal()
	s.run(5)
	expect("merged", nil)
	s.start(0)
	s.heal()
	s.run(5)
	expect("after a restart of the other node", nil)
	_ = s.nodes[0].Delete("r", false)
	_ = s.nodes[0].Create(room.Config{RoomID: "r"})
	s.flush()
	expect("created again", room.ErrNotFound)
}
