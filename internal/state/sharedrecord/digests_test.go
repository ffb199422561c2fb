package sharedrecord

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// meteredNode is another node, which counts the bytes of its requests and responses.
type meteredNode struct {
	nodes.Cluster
	handlers map[string]func(context.Context, []byte) ([]byte, error)
	bytes    int
}

func (c *meteredNode) Ask(ctx context.Context, _, request string, args []byte) ([]byte, error) {
	if c.handlers[request] == nil {
		return nil, nodes.ErrUnsupported
	}
	body, err := c.handlers[request](ctx, args)
	c.bytes += len(args) + len(body)
	return body, err
}

func equalTables(t *testing.T, rows int) (own, theirs Table[string], other *meteredNode) {
	registry, other := &Registry{CatchUp: &nodes.CatchUp{}}, &meteredNode{}
	own, _ = OpenTable[string]("test", Options{Nodes: other})
	theirs, err := OpenTable[string]("test", Options{Registry: registry})
	if err != nil {
		t.Fatal(err)
	}
	other.handlers = registry.Handlers()

	theirs.Put(Row[string]{Key: "0", Value: "replaced"})
	theirs.Put(Row[string]{Key: "expired", Deleted: true})
	theirs.Expire(time.Now())
	for i := range rows {
		own.Put(Row[string]{Key: fmt.Sprint(i), At: 1})
		theirs.Put(Row[string]{Key: fmt.Sprint(i), At: 1})
	}
	return own, theirs, other
}

func TestComparisonOfEqualSetsDoesNotGrow(t *testing.T) {
	cost := func(rows int) int {
		own, _, other := equalTables(t, rows)
		if err := own.copyFrom(t.Context(), nodes.Run{Node: "b"}); err != nil || own.digests != other.digests(t) {
			t.Fatal("the digests differ:", err)
		}
		return other.bytes
	}
	if few, many := cost(1000), cost(20_000); many > few*3/2 {
		t.Errorf("%d bytes for 1,000 records, and %d for 20,000", few, many)
	}
}

func (c *meteredNode) digests(t *testing.T) digests {
	d, err := nodes.Call[digests](t.Context(), c, "b", "digests_test", []byte("{}"))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestComparisonFindsEachDifference(t *testing.T) {
	own, theirs, other := equalTables(t, 5000)
	theirs.Put(Row[string]{Key: "17", At: 2, Value: "changed"})
	theirs.Put(Row[string]{Key: "new", At: 1, Value: "added"})

	err := own.copyFrom(t.Context(), nodes.Run{Node: "b"})
	if err != nil || !slices.Equal(own.Values(), theirs.Values()) || other.bytes > 10_000 {
		t.Errorf("the copy differs, or takes %d bytes: %v", other.bytes, err)
	}
}
