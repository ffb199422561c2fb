package outbox

import (
	"cmp"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/replica"
)

// holderCount is how many nodes that stay have whole copies of a node's webhooks.
const holderCount = 2

// Member is another node that is connected.
type Member struct {
	Node     replica.Node
	Up       bool
	Draining bool
	// Markers is false up to release 915440e2. Such a node adopts in the order of names, and assumes
	// that every node has whole copies.
	Markers bool
	// Relays is false up to release 24202af3. Such a node waits for every older webhook of a room.
	Relays bool
}

func anyOlder(members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return !m.Markers })
}

// ringAfter orders nodes by name, beginning after one name and ending with it.
func ringAfter(start replica.Node) func(a, b replica.Node) int {
	lap := func(n replica.Node) int {
		if n.Name() > start.Name() {
			return 0
		}
		return 1
	}
	return func(a, b replica.Node) int {
		return cmp.Or(cmp.Compare(lap(a), lap(b)), cmp.Compare(a.Name(), b.Name()))
	}
}

// holdersOf lists the nodes that get whole copies of a node's webhooks: its successors in the ring of
// names, which also hold its event log. Those that are silent or draining do not count.
func holdersOf(self replica.Node, members []Member) (holders []replica.Node) {
	order, all, staying := ringAfter(self), anyOlder(members), 0
	for _, m := range slices.SortedFunc(slices.Values(members), func(a, b Member) int { return order(a.Node, b.Node) }) {
		if all || staying < holderCount {
			holders = append(holders, m.Node)
		}
		if m.Up && !m.Draining {
			staying++
		}
	}
	return holders
}

// adoptionRank counts the nodes whose turn to adopt the webhooks of a lost node comes before this one's.
func adoptionRank(self, lost replica.Node, members []Member) (rank int) {
	order := ringAfter(lost)
	if slices.ContainsFunc(members, func(m Member) bool { return m.Up && !m.Markers }) {
		order = cmp.Compare[replica.Node]
	}
	for _, m := range members {
		if m.Up && order(m.Node, self) < 0 {
			rank++
		}
	}
	return rank
}
