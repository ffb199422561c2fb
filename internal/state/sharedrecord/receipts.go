package sharedrecord

// A tombstone that lasts for good names the nodes that had to learn of it, and which of them have it on disk. So any
// node can tell, at any later time, whether one that is down lacks a deletion.

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// storeLimit is the time that another node waits for a response.
const storeLimit = 2 * time.Second

// receipts say for each node whether it has stored a tombstone. They are never changed in place.
type receipts map[string]bool

func (r receipts) merged(other receipts) receipts {
	if len(other) == 0 {
		return r
	}

	all := maps.Clone(other)
	for node, stored := range r {
		all[node] = all[node] || stored
	}
	return all
}

func (r receipts) awaits(node string) bool {
	stored, listed := r[node]
	return listed && !stored
}

func (r receipts) terms() (terms []string) {
	for node, stored := range r {
		if !stored {
			terms = append(terms, termAwaiting(node))
		}
	}
	return terms
}

// termAwaiting begins with a byte that no term of a value has.
func termAwaiting(node string) string { return "\x00" + node }

// receipted is a Record with receipts.
type receipted[T any] interface {
	// storedBy reports false if the record does not await the node.
	storedBy(node string) (T, bool)
}

func (r Row[V]) storedBy(node string) (Row[V], bool) {
	if !r.Receipts.awaits(node) {
		return r, false
	}
	r.Receipts = r.Receipts.merged(receipts{node: true})
	return r, true
}

// newReceipts are those of a deletion at this moment. A node that none has met has no copy of the row.
func (t Table[V]) newReceipts() receipts {
	if !t.options.KeepsDeletions {
		return nil
	}

	cluster, all := t.options.Nodes, receipts{}
	for _, r := range cluster.Others() {
		all[r.Node] = false
	}
	for _, node := range cluster.Silent() {
		all[node] = false
	}
	for _, m := range cluster.Expected() {
		if !m.Unmet {
			all[m.Node] = false
		}
	}

	if len(all) > 0 {
		all[cluster.Self().Node] = false
	}
	return all
}

// acknowledge adds this node's receipt to those of some merged records that await it, once they are on disk.
func (s *Set[T]) acknowledge(ctx context.Context, merged []T) error {
	if !s.options.KeepsDeletions {
		return nil
	}

	var stored []T
	for _, value := range merged {
		if r, hasReceipts := any(value).(receipted[T]); hasReceipts {
			if signed, isAwaited := r.storedBy(s.options.Nodes.Self().Node); isAwaited {
				stored = append(stored, signed)
			}
		}
	}
	if len(stored) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, storeLimit)
	defer cancel()
	if err := s.options.Store.Await(ctx, statestore.Shared, s.kind); err != nil {
		return err
	}
	s.receive(stored)
	return nil
}

// acknowledgeAll follows a copy. It sends the receipts at once, because this node may soon be down again.
func (s *Set[T]) acknowledgeAll(ctx context.Context) {
	if !s.options.KeepsDeletions {
		return
	}

	awaiting := s.Local(Selection{Among: []string{termAwaiting(s.options.Nodes.Self().Node)}})
	if s.acknowledge(ctx, awaiting) != nil {
		return // the next copy retries
	}

	var signed []T
	for _, value := range awaiting {
		signed = append(signed, s.Local(Selection{ID: value.ID()})...)
	}
	s.send(ctx, signed)
}

// Confirm sends a tombstone to the other nodes again, and names the expected ones that may lack it.
func (t Table[V]) Confirm(ctx context.Context, key string) (lacking []string) {
	wanted := Selection{ID: key}
	_ = t.acknowledge(ctx, t.Local(wanted)) // Delete reports a failure of the disk
	args, _ := json.Marshal(exchange[Row[V]]{Changed: t.Local(wanted), Wanted: &wanted})
	replies := nodes.Replies(ctx, t.options.Nodes, t.Request(), args)

	row, before := t.takeReceipts(key, replies)
	if !maps.Equal(row.Receipts, before) {
		t.send(ctx, []Row[V]{row})
	}

	missing := slices.DeleteFunc(nodes.Lacking(t.options.Nodes, replies, ""), func(m nodes.Missing) bool {
		joinedLater := m.Down && !row.Receipts.awaits(m.Node)
		return row.Receipts[m.Node] || joinedLater
	})
	return nodes.Unreachable(missing)
}

// takeReceipts merges the replies to Confirm. It returns the row, and its former receipts.
func (t Table[V]) takeReceipts(key string, replies []nodes.Reply) (_ Row[V], before receipts) {
	before = t.row(key).Receipts
	for _, reply := range replies {
		var theirs []Row[V]
		if reply.Err != nil || json.Unmarshal(reply.Body, &theirs) != nil {
			continue
		}

		t.receive(theirs)
		if signed, isAwaited := t.row(key).storedBy(reply.Node); isAwaited { // a node that drops receipts cannot add its own
			t.receive([]Row[V]{signed})
		}
	}
	return t.row(key), before
}

// Unconfirmed are the keys of the tombstones that an expected node lacks, as far as this one knows.
func (t Table[V]) Unconfirmed() []string {
	var terms []string
	for _, m := range t.options.Nodes.Expected() {
		terms = append(terms, termAwaiting(m.Node))
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	return t.index.having(terms...)
}
