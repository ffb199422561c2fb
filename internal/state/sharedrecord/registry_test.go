package sharedrecord

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// missingNode is a cluster whose other node gets no change, but responds to direct requests.
type missingNode struct {
	nodes.Cluster
	notified atomic.Bool
}

func (*missingNode) Self() nodes.Run          { return nodes.Run{Node: "a"} }
func (*missingNode) Others() []nodes.Run      { return []nodes.Run{{Node: "b"}} }
func (*missingNode) Expected() []nodes.Member { return nil }
func (*missingNode) Silent() []string         { return nil }

func (*missingNode) AskAll(context.Context, string, []byte) []nodes.Reply {
	return []nodes.Reply{{Node: "b", Err: context.DeadlineExceeded}}
}

func (n *missingNode) Ask(_ context.Context, _, request string, _ []byte) ([]byte, error) {
	if request == nodes.RequestCatchUp {
		n.notified.Store(true)
	}
	return []byte("[]"), nil
}

func TestNodeThatMissesAChangeIsNotified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, catchUp := &missingNode{}, &nodes.CatchUp{}
		table, err := OpenTable[string]("test", Options{Nodes: cluster, Registry: &Registry{CatchUp: catchUp}})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = catchUp.Run(t.Context(), cluster, slog.Default()) }()
		synctest.Wait()
		err = table.Write(t.Context(), "a", "value")
		time.Sleep(2 * time.Second)
		if err != nil || !cluster.notified.Load() {
			t.Errorf("notified: %t; %v", cluster.notified.Load(), err)
		}
	})
}

// A node may be removed only when another one has each kind.
func TestRegistryNamesTheKindsThatNoKeeperHas(t *testing.T) {
	own, theirs, other := &Registry{CatchUp: &nodes.CatchUp{}}, &Registry{CatchUp: &nodes.CatchUp{}}, &keeper{}
	for _, kind := range []string{"empty", "kept", "unknown"} {
		table, err := OpenTable[string](kind, Options{Nodes: other, Registry: own})
		if err != nil {
			t.Fatal(err)
		}
		if kind != "empty" {
			table.Put(Row[string]{Key: "a", At: 1})
		}
	}
	transient, _ := OpenTable[string]("transient", Options{Nodes: other, Registry: own, Transient: true})
	transient.Put(Row[string]{Key: "a", At: 1})
	if _, err := OpenTable[string]("kept", Options{Registry: theirs}); err != nil {
		t.Fatal(err)
	}
	other.handlers = theirs.Handlers()
	if got := own.SendAll(t.Context(), []string{"keeper"}); !slices.Equal(got, []string{"unknown"}) {
		t.Errorf("unshared: %q", got)
	}
}

func TestTableWithoutItsKey(t *testing.T) {
	base := t.TempDir()
	open := func(key string) (Table[string], *Registry, *statestore.Store) {
		t.Helper()
		store, err := statestore.Open(statestore.Options{Base: base, SealingKey: []byte(key)})
		if err != nil {
			t.Fatal(err)
		}
		registry := &Registry{CatchUp: &nodes.CatchUp{}}
		table, err := OpenTable[string]("test", Options{Store: store, Nodes: apartFromAll(), Registry: registry, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		return table, registry, store
	}
	table, _, store := open("first")
	if err := errors.Join(table.Write(t.Context(), "a", "value"), table.Write(t.Context(), "b", "value"), store.Close(t.Context())); err != nil {
		t.Fatal(err)
	}
	table, registry, store := open("second")
	defer func() { _ = store.Close(t.Context()) }()
	if table.size() > 0 {
		t.Errorf("another key opens %d rows", table.size())
	}
	table.receive([]Row[string]{{Key: "a", At: 1}})
	if got := registry.Unreadable(); !maps.Equal(got, map[string]int{"test": 1}) {
		t.Errorf("after another node has sent one of two records, %v are unreadable", got)
	}
}
