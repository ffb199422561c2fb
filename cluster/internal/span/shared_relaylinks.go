package span

import (
	"cmp"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/sfu"
)

// relayLinkTo finds the link to a node, if it is up. A node has at most one.
func relayLinkTo(n replica.Node, trunks []sfu.TrunkStatus) (link sfu.TrunkStatus, up bool) {
	for _, t := range trunks {
		if t.Up && t.Node == n.Name() {
			return t, true
		}
	}
	return sfu.TrunkStatus{}, false
}

// relayLinkSilent reports whether a relay link that is up has carried nothing for silenceLimit.
func (s *shared) relayLinkSilent(n replica.Node) bool {
	link, up := relayLinkTo(n, s.opts.Relay.Trunks())
	return up && link.Silence > silenceLimit && !run.JustWoke(time.Second)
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
