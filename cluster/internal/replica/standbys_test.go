package replica

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// sitedWorld gives each node other measurements.
type sitedWorld struct {
	World
	heard  map[Node]Member
	sites  map[Node]placement.Node
	random *rand.Rand
}

func (w sitedWorld) Heard() map[Node]Member { return w.heard }
func (sitedWorld) Cordoned(Node) bool       { return false }

func (w sitedWorld) Site(n Node) placement.Node {
	site := w.sites[n]
	site.RTT, site.Resources.CPUPercent = time.Duration(w.random.IntN(300))*time.Millisecond, w.random.IntN(100)
	return site
}

func TestNodesAgreeOnTakeovers(t *testing.T) {
	random, names := rand.New(rand.NewPCG(1, 0)), []Node{"far", "large", "small"}
	sites := map[Node]placement.Node{
		"lost":  {Region: "fra"},
		"small": {Region: "fra", Resources: placement.Resources{MilliCPUs: 1000}},
		"large": {Region: "fra", Resources: placement.Resources{MilliCPUs: 3000}},
		"far":   {Region: "syd", Resources: placement.Resources{MilliCPUs: 8000}},
	}
	order := func(id string) []Node {
		s, turns := &state{ID: room.ID(id), Home: roomrecord.Register[Node]{Value: "lost"}}, make([]Node, len(names))
		for _, self := range names {
			heard := map[Node]Member{"far": {}, "large": {}, "small": {}}
			delete(heard, self)
			r := &Replica{shared: &shared{self: self, world: sitedWorld{heard: heard, sites: sites, random: random}}}
			turns[r.turn(s)] = self
		}
		if slices.Contains(turns, "") {
			t.Fatalf("two nodes have the same turn for room %s", id)
		}
		return turns
	}
	rooms := map[Node]int{}
	for range 1000 {
		rooms[order(fmt.Sprint(random.Uint64()))[0]]++
	}
	if rooms["far"] > 0 || rooms["small"] < 200 || rooms["small"] > 300 {
		t.Errorf("rooms by new owner: %v", rooms)
	}

	sites["large"] = placement.Node{Region: "fra", Resources: placement.Resources{MilliCPUs: 3000, AtRoomLimit: true}}
	if got := order("r"); !slices.Equal(got, []Node{"small", "far", "large"}) {
		t.Errorf("with a full node: %v", got)
	}

	sites["far"] = placement.Node{Region: "syd"} // without resources
	for range 1000 {
		id := fmt.Sprint(random.Uint64())
		hash := func(n Node) uint32 {
			h := fnv.New32a()
			_, _ = h.Write([]byte(string(n) + id))
			return h.Sum32()
		}
		if got := order(id); !slices.IsSortedFunc(got, func(a, b Node) int { return cmp.Compare(hash(a), hash(b)) }) {
			t.Fatalf("room %s: %v is not the order of the hashes", id, got)
		}
	}
}
