//go:build e2e

package mixed

import (
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// Scenario 11: 200 creations at once through all four nodes are spread evenly.
func TestBurst(t *testing.T) {
	w := newWorld(t)
	nodes := w.fjords([]string{"f1@localhost", "f2@localhost", "f3@localhost", "f4@localhost"})
	testkit.WaitMesh(t, 3*time.Second, nodes...)
	// All know each other for Fjord nodes, which tell each other what is on its way.
	testkit.Within(t, 3*time.Second, "all have met", func() bool {
		met := 0
		for _, f := range nodes {
			for _, n := range clusterOf(f).Nodes {
				if n.Kind == "fjord" {
					met++
				}
			}
		}
		return met == len(nodes)*(len(nodes)-1)
	})
	const requests = 200
	total := map[string]int{} // what each node holds
	for round := 1; round <= 3; round++ {
		var wait sync.WaitGroup
		var mu sync.Mutex
		slowest := time.Duration(0)
		for i := range requests {
			wait.Go(func() {
				r, err := nodes[i%len(nodes)].PostRoom("")
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					t.Error(err)
				}
				total[r.Address]++
				slowest = max(slowest, r.Took)
			})
		}
		wait.Wait()
		t.Logf("after %d bursts: %v, slowest answer %s", round, total, slowest.Round(time.Millisecond))
		share := round * requests / len(nodes)
		for _, f := range []string{"f1:1", "f2:1", "f3:1", "f4:1"} {
			if n := total[f]; n < share*9/10 || n > share*11/10 {
				t.Errorf("%d rooms at %s, want %d within ten per cent", n, f, share)
			}
		}
	}
}

// TestBurstOverTheOriginal: creations at once through one Fjord node are spread
// evenly over it and nodes of the original, which tell less of what is on its way.
func TestBurstOverTheOriginal(t *testing.T) {
	w := newWorld(t)
	f := w.fjord("f1@localhost")
	doubles := w.doubles([]string{"d1@localhost", "d2@localhost", "d3@localhost"}, "f1@localhost")
	testkit.WaitMesh(t, 5*time.Second, f, doubles[0].REST, doubles[1].REST, doubles[2].REST)
	members(t, 5*time.Second, 4, f)
	const requests = 200
	total := map[string]int{}
	for round := 1; round <= 5; round++ {
		var wait sync.WaitGroup
		var mu sync.Mutex
		for range requests {
			wait.Go(func() {
				r, err := f.PostRoom("")
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					t.Error(err)
				}
				total[r.Address]++
			})
		}
		wait.Wait()
		t.Logf("after %d bursts: %v", round, total)
	}
	for address, n := range total {
		if share := 5 * requests / 4; n < share*95/100 || n > share*105/100 {
			t.Errorf("%d rooms at %s, want %d within five per cent", n, address, share)
		}
	}
}
