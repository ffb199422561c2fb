package sharedrecord

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// keeper is the other node of a SendAll.
type keeper struct {
	nodes.Cluster
	handlers map[string]func(context.Context, []byte) ([]byte, error)
	received int
}

func (k *keeper) Ask(ctx context.Context, _, request string, args []byte) ([]byte, error) {
	if k.handlers[request] == nil {
		return nil, nodes.ErrUnsupported
	}
	var sent exchange[Row[string]]
	_ = json.Unmarshal(args, &sent) // a comparison has no records
	k.received += len(sent.Changed)
	return k.handlers[request](ctx, args)
}

func (k *keeper) AskAll(ctx context.Context, request string, args []byte) []nodes.Reply {
	body, err := k.Ask(ctx, "keeper", request, args)
	return []nodes.Reply{{Node: "keeper", Body: body, Err: err}}
}

func TestSendAllSendsOnlyWhatIsLacking(t *testing.T) {
	registry, other := &Registry{CatchUp: &nodes.CatchUp{}}, &keeper{}
	theirs, _ := OpenTable[string]("test", Options{Registry: registry})
	own, _ := OpenTable[string]("test", Options{Nodes: other})
	other.handlers = registry.Handlers()
	expect := func(keeper string, kept bool, records int) {
		t.Helper()
		other.received = 0
		if got := own.SendAll(t.Context(), []string{keeper}); got != kept || other.received != records {
			t.Errorf("kept: %t, after %d records; want %t and %d", got, other.received, kept, records)
		}
	}
	for i := range 300 {
		own.Put(Row[string]{Key: fmt.Sprint(i), At: 1})
	}
	expect("absent", false, 0)
	expect("keeper", true, 300)
	expect("keeper", true, 0)
	own.Put(Row[string]{Key: "7", At: 2, Value: "changed"})
	expect("keeper", true, 1)
	if value, _ := theirs.Get("7"); value != "changed" {
		t.Errorf("the keeper has %q", value)
	}
	clear(other.handlers) // a node without this kind
	expect("keeper", false, 0)
}
