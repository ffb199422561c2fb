package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
)

func (m *fakeMember) decide(t *testing.T, name string, cordoned bool) {
	t.Helper()
	if err := m.cordonSync.Decide(name, cordoned); err != nil {
		t.Fatal(err)
	}
}

func (m *fakeMember) createRooms(t *testing.T, n int) {
	t.Helper()
	for range n {
		if _, err := m.router.Create(t.Context(), room.Config{}); err != nil {
			t.Fatal(err)
		}
	}
}

// spreadAll runs the periodic exchange often enough to cross every node.
func spreadAll(all []*fakeMember) {
	for range all {
		for _, m := range all {
			m.cordonSync.Spread()
		}
		synctest.Wait()
	}
}

// Each side of a partition decides, and one connection suffices to merge the sides.
func TestCordonsConvergeAfterPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newFakeNet()
		all := net.mesh(t, "a@h", "b@h", "c@h")
		a, c := all[0], all[2]
		a.decide(t, "x@h", true)
		spreadAll(all)
		net.unlink("a@h", "c@h", node.ErrClosedByPeer)
		net.unlink("b@h", "c@h", node.ErrClosedByPeer)
		a.decide(t, "y@h", true)
		c.decide(t, "x@h", false)
		c.decide(t, "z@h", true)
		spreadAll(all)
		net.link("b@h", "c@h")
		c.probeAll(t)
		spreadAll(all)
		for _, m := range all {
			if got := m.cordonSync.Set().Names(); !slices.Equal(got, []string{"y@h", "z@h"}) {
				t.Errorf("%s has %q", m.name, got)
			}
		}
		before := a.count("fjord:ask")
		if spreadAll(all); before == 0 || a.count("fjord:ask") != before {
			t.Errorf("%d exchanges, and %d once the nodes agree", before, a.count("fjord:ask"))
		}
	})
}

// A node that has just connected respects a cordon before it has probed any member.
func TestNewNodeRespectsCordonAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newFakeNet()
		a, x, late := net.addMember(t, "a@h"), net.addMember(t, "x@h"), net.addMember(t, "late@h")
		a.decide(t, "x@h", true)
		net.link("late@h", "x@h")
		net.link("late@h", "a@h")
		if late.createRooms(t, 6); x.local.total() != 0 {
			t.Errorf("%d rooms on the cordoned node", x.local.total())
		}
	})
}

// Cordons hold when no other node is left, and the log says why the room is refused.
func TestNoRoomWhenAllAreCordoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newFakeNet()
		a := net.mesh(t, "a@h", "b@h")[0]
		a.decide(t, "a@h", true)
		a.decide(t, "b@h", true)
		for _, situation := range []string{"connected", "alone"} {
			if _, err := a.router.Create(t.Context(), room.Config{}); !errors.Is(err, room.ErrDraining) {
				t.Errorf("%s: %v", situation, err)
			}
			net.kill("b@h")
		}
		if len(a.log.Containing("room refused: all nodes are cordoned")) != 1 {
			t.Errorf("log: %q", a.log.All())
		}
	})
}

func TestCordon(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		all := newLab(t).fjords(t, 3)
		f1, f2 := all[0], all[1]
		describe := func(s CordonStatus, err error) string {
			if err != nil {
				return err.Error()
			}
			var ignoring []string
			for _, m := range s.Ignoring {
				ignoring = append(ignoring, m.Node)
			}
			return fmt.Sprint(s.Node, " ", s.Cordoned, " ", ignoring, s.Unconfirmed)
		}
		expect := func(do func(context.Context, string) (CordonStatus, error), typed, want string) {
			t.Helper()
			if got := describe(do(t.Context(), typed)); !strings.Contains(got, want) {
				t.Fatalf("%q gives %q, want %q", typed, got, want)
			}
		}
		expect(f1.Cordon, "f9@localhost", `node "f9@localhost" is not known; the nodes are f1@localhost, f2@localhost, f3@localhost`)
		expect(f1.Cordon, " :\"F3@localhost\"\n", "f3@localhost true [] []")
		expect(f1.Cordon, "f2@localhost", "f2@localhost true [] []") // it reports itself as full
		if _, refuses := f2.Usage(); !refuses || !slices.Equal(f2.Cordoned(), []string{"f2@localhost", "f3@localhost"}) {
			t.Errorf("f2 refuses: %v, knows of %q", refuses, f2.Cordoned())
		}
		expect(f2.Cordon, "f1@localhost", "cannot cordon f1@localhost: no other node accepts new rooms")
		expect(f2.Uncordon, "f2@localhost", "f2@localhost false [] []")
		if !slices.Equal(f1.Cordoned(), []string{"f3@localhost"}) || len(f1.log.Containing("cordon lifted")) != 1 {
			t.Errorf("f1 knows of %q, log %q", f1.Cordoned(), f1.log.All())
		}

		if err := f1.Forget("f3@localhost"); !errors.Is(err, ErrLinkedNode) || len(f1.Cordoned()) != 1 {
			t.Errorf("forgetting a connected node: %v, cordons %q", err, f1.Cordoned())
		}
		stopNode(t, all[2].erl)
		wait.For(t, "f3 is forgotten", func() bool { return f1.Forget("f3@localhost") == nil })
		wait.For(t, "its cordon is lifted", func() bool { return len(f1.Cordoned())+len(f2.Cordoned()) == 0 })
	})
}
