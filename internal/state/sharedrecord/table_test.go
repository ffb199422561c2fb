package sharedrecord

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// pair is one node's view of a cluster of two.
type pair struct {
	nodes.Cluster
	other        *Table[string]
	apart, lossy *atomic.Bool
}

func (p pair) Self() nodes.Run { return nodes.Run{} }

func (pair) Expected() []nodes.Member { return nil }
func (p pair) Silent() []string       { return nil }

func (p pair) Others() []nodes.Run {
	if p.apart.Load() {
		return nil
	}
	return []nodes.Run{{Node: "other"}}
}

func (p pair) Ask(ctx context.Context, _, request string, args []byte) ([]byte, error) {
	if p.lossy.Load() || request == nodes.RequestCatchUp { // as release 0.5.0
		return nil, nodes.ErrUnsupported
	}
	return p.other.options.Registry.Handlers()[request](ctx, args)
}

func (p pair) AskAll(ctx context.Context, _ string, args []byte) []nodes.Reply {
	switch {
	case p.apart.Load():
		return nil
	case p.lossy.Load():
		return []nodes.Reply{{Node: "other", Err: context.DeadlineExceeded}}
	}
	body, err := p.other.Serve(ctx, args)
	return []nodes.Reply{{Node: "other", Body: body, Err: err}}
}

func TestTablesConvergeWithoutAReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tables [2]Table[string]
		var apart, lossy atomic.Bool
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		for i := range tables {
			var err error
			tables[i], err = OpenTable[string]("test", Options{
				Nodes: pair{other: &tables[1-i], apart: &apart, lossy: &lossy}, Registry: &Registry{CatchUp: &nodes.CatchUp{}}, Logger: slog.Default(),
			})
			must(err)
		}
		ctx := t.Context()
		for _, table := range tables {
			o := table.options
			go func() { _ = o.Registry.Run(ctx) }()
			go func() { _ = o.Registry.CatchUp.Run(ctx, o.Nodes, o.Logger) }()
		}
		expect := func(after time.Duration, want ...string) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			for i, table := range tables {
				if got := table.Values(); !slices.Equal(got, want) {
					t.Fatalf("node %d has %q, want %q", i, got, want)
				}
			}
		}
		must(tables[0].Write(ctx, "a", "a1"))
		must(tables[1].Write(ctx, "b", "b1"))
		expect(0, "a1", "b1")

		apart.Store(true)
		must(tables[0].Delete(ctx, "a"))
		must(tables[0].Write(ctx, "b", "b2"))
		time.Sleep(2 * time.Second)
		must(tables[1].Write(ctx, "a", "later than its deletion"))
		must(tables[1].Write(ctx, "b", "b3"))
		apart.Store(false)
		expect(time.Second, "b3")

		lossy.Store(true)
		must(tables[0].Write(ctx, "c", "c1"))
		lossy.Store(false)
		expect(exchangePeriod, "b3", "c1")

		tables[0].Expire(time.Now().Add(tombstoneLife))
		if n := tables[0].size(); n != 2 {
			t.Errorf("%d rows after the tombstone's time", n)
		}
	})
}
