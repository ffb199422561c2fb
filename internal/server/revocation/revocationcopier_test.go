package revocation

import (
	"context"
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// revocationSource is the other node of a revocationCopier.
type revocationSource struct {
	nodes.Cluster
	revocationCopier
	requests int
}

func (*revocationSource) Lost(nodes.Run) bool { return false }

func (s *revocationSource) Ask(ctx context.Context, _, request string, args []byte) ([]byte, error) {
	s.requests++
	if request == questionRecentRevocations {
		return s.serveRecent(ctx, args)
	}
	return s.serveRevocations(ctx, args)
}

func newCopierPair(limit int) (*revocationCopier, *revocationSource) {
	source := &revocationSource{deletions: &admit.Deletions{}}
	c := &revocationCopier{cluster: source, deletions: &admit.Deletions{}, copied: map[nodes.Run]int{}}
	c.deletions.Limit, source.deletions.Limit = limit, limit
	return c, source
}

func TestSecondCopyOfRevocationsHasOnlyTheChanges(t *testing.T) {
	c, source := newCopierPair(0)
	for i, step := range []struct {
		raised   int
		creation uint32
		requests int
	}{{5000, 1, 3}, {0, 1, 1}, {10, 1, 1}, {2000, 1, 1}, {2001, 1, 4}, {1, 2, 3}} {
		for key := range step.raised {
			source.deletions.Add(fmt.Sprint(key), int64(i+1))
		}
		source.requests = 0
		err := c.copyRevocations(t.Context(), nodes.Run{Node: "other", Creation: step.creation})
		same := fmt.Sprint(c.deletions.Latest(5000)) == fmt.Sprint(source.deletions.Latest(5000))
		if err != nil || !same || source.requests != step.requests {
			t.Errorf("step %d: %d requests, the same list: %t, %v", i, source.requests, same, err)
		}
	}
}

func TestCopyIntoAFullListKeepsTheNewestRevocations(t *testing.T) {
	c, source := newCopierPair(4)
	for at := range int64(4) {
		source.deletions.Add(fmt.Sprint(at+1), at+1)
		c.deletions.Add(fmt.Sprint(at+3), at+3)
	}
	source.deletions.Add("7", 7)
	err := c.copyRevocations(t.Context(), nodes.Run{})
	if got := fmt.Sprint(c.deletions.Latest(9)); err != nil || got != "[{4 4} {5 5} {6 6} {7 7}]" {
		t.Error(got, err)
	}
}
