package replica

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// receivers lists the nodes, by index, for which a message with a field is in flight.
func (s *sim) receivers(field string) (nodes []int) {
	for _, l := range s.queue {
		if bytes.Contains(l.text, []byte(`"`+field+`":`)) {
			nodes = append(nodes, slices.Index(s.nodes, l.to))
		}
	}
	slices.Sort(nodes)
	return nodes
}

func TestTheNearestNodesConfirm(t *testing.T) {
	s := newSim(t, 5)
	for i, ms := range []time.Duration{0, 250, 200, 250, 1} {
		s.nodes[i].rtt = ms * time.Millisecond
	}
	createRooms(s.nodes[0], "r", 1)
	s.flush()
	s.nodes[0].Streams.Confirm("r0")
	if got := s.receivers("Confirm"); !slices.Equal(got, []int{2, 4}) {
		t.Errorf("asked nodes %v", got)
	}
	if got := s.nodes[0].Streams.ConfirmRTT(); got != 200*time.Millisecond {
		t.Errorf("expects a confirmation after %s", got)
	}
}

func TestRetryResendsARoomOnceAndOnlyOnANewStream(t *testing.T) {
	s := newSim(t, 3)
	owner := s.nodes[0]
	createRooms(owner, "r", 1)
	s.flush()
	s.disconnect(owner, s.nodes[2])
	s.relink()
	owner.Streams.Reconfirm("r0")
	ticket := owner.Streams.Reconfirm("r0")
	if got := s.receivers("Update"); !slices.Equal(got, []int{2}) {
		t.Errorf("sent the room to nodes %v", got)
	}
	if s.flush(); !owner.Streams.Confirmed("r0", ticket) {
		t.Error("not confirmed")
	}
}

func TestCopyTakesTheSameRoundTripsAtAnyDistance(t *testing.T) {
	for _, rtt := range []time.Duration{time.Millisecond, 250 * time.Millisecond, 900 * time.Millisecond} {
		s := newSim(t, 2)
		createRooms(s.nodes[0], "r", 2000)
		s.start(1).rtt = rtt
		oneWays := 0
		for s.relink(); len(s.queue) > 0; oneWays++ {
			s.now = s.now.Add(rtt / 2)
			for range len(s.queue) {
				s.deliver(0)
			}
		}
		if oneWays > 14 || len(s.nodes[1].rooms) != 2000 {
			t.Errorf("RTT %s: %d rooms after %d round trips", rtt, len(s.nodes[1].rooms), oneWays/2)
		}
	}
}

func TestOneNodeBridgesAPair(t *testing.T) {
	s := newSim(t, 8)
	a, b := s.nodes[0], s.nodes[1]
	createRooms(a, "r", 3)
	s.cut[link{a, b}] = true
	for range 5 { // each bridge fails in turn
		clear(s.copied)
		s.run(3)
		bridges := slices.DeleteFunc(slices.Clone(s.nodes), func(n *simNode) bool { return s.copied[link{n, b}] == 0 })
		if len(bridges) != 1 {
			t.Fatalf("%d nodes have sent a copy", len(bridges))
		}
		peer := string(bridges[0].self)
		if _, err := a.AddPeer("r0", peer, room.PeerConfig{}); err != nil {
			t.Fatal(err)
		}
		for range len(s.queue) {
			s.deliver(0)
		}
		if got := s.receivers("Update"); !slices.Equal(got, []int{1, 1}) {
			t.Errorf("forwarded to nodes %v", got)
		}
		if s.flush(); !b.has("r0/" + peer) {
			t.Error("the change has not arrived")
		}
		bridges[0].side = 1
	}
}

func TestLag(t *testing.T) {
	s := newSim(t, 3)
	owner, slow, fast := s.nodes[0], s.nodes[1], s.nodes[2]
	s.stalled[link{owner, slow}], s.stalled[link{slow, owner}] = true, true
	if s.run(5); owner.Streams.Lag(slow.self) != 0 {
		t.Error("a node lags without a change")
	}
	for i := range 2 * maxLagProbes {
		createRooms(owner, time.Duration(i).String(), 1)
		s.run(1)
		if got := owner.Streams.Lag(slow.self); got != time.Duration(i)*time.Second || owner.Streams.Lag(fast.self) != 0 {
			t.Fatalf("after %d s the lags are %s and %s", i, got, owner.Streams.Lag(fast.self))
		}
	}
	clear(s.stalled)
	if s.flush(); owner.Streams.Lag(slow.self) != 0 {
		t.Error("the lag stays")
	}
}
