package span

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/room"
)

// relayLinkSilent reports whether a relay link that is up has carried nothing for silenceLimit.
func (s *shared) relayLinkSilent(n replica.Node) bool {
	return !run.JustWoke(time.Second) && slices.ContainsFunc(s.opts.Relay.Trunks(), func(t room.Trunk) bool {
		return t.Up && t.Node == n.Name() && t.Silence > silenceLimit
	})
}

// outweighedBy finds a node that this one is cut off from, and that keeps its share of a call.
func (s *shared) outweighedBy(id room.ID, now time.Time) (replica.Node, bool) {
	weights := s.replica.Weights(id)
	for n := range weights {
		if at, known := s.members.cutOffAt[n]; known && now.After(at) && compareWeights(weights, n, s.opts.Self) > 0 {
			return n, true
		}
	}
	return "", false
}

// compareWeights is the same total order on all nodes.
func compareWeights(weights map[replica.Node]int, a, b replica.Node) int {
	return cmp.Or(cmp.Compare(weights[a], weights[b]), cmp.Compare(b, a))
}
