package placement

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/fjord-media/fjord/internal/room"
)

func load(node string, tracks, rooms, inFlight int) Load {
	return Load{Node: node, Usage: room.Usage{ForwardedTracks: tracks, Rooms: rooms}, InFlight: inFlight}
}

func choose(loads []Load, self string, plain bool) string {
	return rankLoads(loads, self, plain, nil).Best()
}

func TestChoose(t *testing.T) {
	tests := []struct {
		name  string
		self  string
		plain bool
		loads []Load
		want  string
	}{
		{"alone", "b", false, []Load{load("b", 9, 9, 9)}, "b"},
		{"tie goes to the last of the others", "b", false, []Load{load("a", 0, 0, 0), load("b", 0, 0, 0), load("c", 0, 0, 0)}, "c"},
		{"tie never goes to self when it is last by name", "c", false, []Load{load("a", 0, 0, 0), load("b", 0, 0, 0), load("c", 0, 0, 0)}, "b"},
		{"empty rooms are load", "a", false, []Load{load("a", 1, 0, 0), load("b", 0, 50, 0)}, "a"},
		{"a large call outweighs them", "a", false, []Load{load("a", 500, 1, 0), load("b", 0, 50, 0)}, "b"},
		{"the plain rule counts tracks before rooms", "a", true, []Load{load("a", 1, 0, 0), load("b", 0, 50, 0)}, "b"},
		{"then rooms", "a", false, []Load{load("a", 3, 1, 0), load("b", 3, 2, 0)}, "a"},
		{"creations in flight are rooms", "a", false, []Load{load("a", 0, 2, 0), load("b", 0, 0, 3)}, "a"},
		{"unless the plain rule is asked for", "a", true, []Load{load("a", 0, 2, 0), load("b", 0, 0, 3)}, "b"},
		{"creations in flight outweigh a few tracks", "a", false, []Load{load("a", 1, 0, 0), load("b", 0, 0, 100)}, "a"},
		{"self not among the loads", "x", false, []Load{load("a", 0, 0, 0), load("b", 0, 0, 0)}, "b"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := choose(tt.loads, tt.self, tt.plain); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// Creating six rooms on three idle nodes gives last, previous, …, self, last, …
// as the original does.
func TestChooseRoundOfThree(t *testing.T) {
	rooms := map[string]int{}
	var got string
	for range 6 {
		name := choose([]Load{load("d1", 0, rooms["d1"], 0), load("d2", 0, rooms["d2"], 0), load("d3", 0, rooms["d3"], 0)}, "d1", true)
		rooms[name]++
		got += name + " "
	}
	if want := "d3 d2 d1 d3 d2 d1 "; got != want {
		t.Errorf("order %q, want %q", got, want)
	}
}

func TestChooseIgnoresOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.StringMatching(`[a-e][1-3]`), 1, 8, rapid.ID).Draw(t, "names")
		var loads []Load
		for _, name := range names {
			small := rapid.IntRange(0, 2)
			loads = append(loads, load(name, small.Draw(t, "tracks"), small.Draw(t, "rooms"), small.Draw(t, "inFlight")))
		}
		self := rapid.SampledFrom(names).Draw(t, "self")
		plain := rapid.Bool().Draw(t, "plain")
		want := choose(loads, self, plain)
		if got := choose(rapid.Permutation(loads).Draw(t, "shuffled"), self, plain); got != want {
			t.Fatalf("the choice depends on the order: %q and %q", got, want)
		}
	})
}

// Each room gets five peers, which node c does not report.
func TestScheduledRoomsSpreadInAMixedCluster(t *testing.T) {
	loads := []Load{load("a", 2, 1, 0), load("b", 6, 1, 0), load("c", 6, 1, 0)}
	loads[0].Peers, loads[1].Peers = new(2), new(3)
	for range 60 {
		name := choose(loads, "a", false)
		l := &loads[name[0]-'a']
		l.Usage.Rooms++
		if l.Peers != nil {
			*l.Peers += 5
		}
	}
	for _, l := range loads {
		if l.Usage.Rooms > 23 {
			t.Errorf("%s has %d of 63 rooms", l.Node, l.Usage.Rooms)
		}
	}
}
