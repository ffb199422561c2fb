package sharedrecord

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strconv"
	"testing"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// others has fixed replies, and keeps the last request.
type others struct {
	nodes.Cluster
	replies []nodes.Reply
	sent    []byte
}

func (*others) Expected() []nodes.Member { return nil }
func (*others) Silent() []string         { return nil }

func (o *others) AskAll(_ context.Context, _ string, args []byte) []nodes.Reply {
	o.sent = args
	return o.replies
}

func openTable(t *testing.T) (Table[string], *others) {
	t.Helper()
	cluster := &others{}
	table, err := OpenTable[string]("test", Options{Nodes: cluster, Logger: slog.Default()})
	if err != nil {
		t.Fatal(err)
	}
	return table, cluster
}

func TestFullTableTakesOnlyChanges(t *testing.T) {
	table, _ := openTable(t)
	for i := range MaxRows - 1 {
		key := strconv.Itoa(i)
		table.records[key] = entry[Row[string]]{value: Row[string]{Key: key}}
	}
	write := func(key string, want error) {
		t.Helper()
		if err := table.Write(t.Context(), key, "value"); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", key, err, want)
		}
	}
	write("last", nil)
	write("beyond", ErrFull)
	write("last", nil)
	if err := table.Delete(t.Context(), "0"); err != nil {
		t.Fatal(err)
	}
	write("after a deletion", nil)
}

func TestTombstoneHasNoValue(t *testing.T) {
	table, cluster := openTable(t)
	if err := errors.Join(table.Write(t.Context(), "a", "hunter2"), table.Delete(t.Context(), "a")); err != nil {
		t.Fatal(err)
	}
	if value, found := table.Get("a"); found || value != "" || bytes.Contains(cluster.sent, []byte("hunter2")) {
		t.Errorf("%q, found: %t; the others have got %s", value, found, cluster.sent)
	}
}

func TestDeletionOfAnUnknownKeyLeavesNoTombstone(t *testing.T) {
	table, _ := openTable(t)
	if err := table.Delete(t.Context(), "a"); err != nil || table.size() > 0 {
		t.Errorf("%d rows: %v", table.size(), err)
	}
}

func TestWriteReplacesARowFromAFasterClock(t *testing.T) {
	table, _ := openTable(t)
	table.Put(Row[string]{Key: "a", At: 1 << 62, Value: "old"})
	err := table.Write(t.Context(), "a", "new")
	if value, _ := table.Get("a"); err != nil || value != "new" {
		t.Errorf("%q: %v", value, err)
	}
}

func TestInvalidRequestsChangeNothing(t *testing.T) {
	table, _ := openTable(t)
	if _, err := table.Serve(t.Context(), []byte(`{"changed":[{"key":"a","at":"x"}]}`)); err == nil {
		t.Error("Serve takes a damaged record")
	}
	if _, err := table.serveCompare(t.Context(), []byte(`[]`)); err == nil {
		t.Error("serveCompare takes a list")
	}
	if _, err := table.Serve(t.Context(), []byte(`{"changed":[{"value":"without a key"}]}`)); err != nil || table.size() > 0 {
		t.Errorf("%d rows: %v", table.size(), err)
	}
}

func TestFindNamesOnlyNodesThatMayHaveTheKey(t *testing.T) {
	table, cluster := openTable(t)
	cluster.replies = []nodes.Reply{{Node: "old", Err: nodes.ErrUnsupported}, {Node: "slow", Err: context.DeadlineExceeded}, {Node: "well", Body: json.RawMessage(`[]`)}}
	if _, found, silent := table.Find(t.Context(), "a"); found || len(silent) != 1 || silent[0] != "slow" {
		t.Errorf("found: %t; silent: %q", found, silent)
	}
	if _, _, silent := table.Find(t.Context(), ""); silent != nil {
		t.Errorf("the empty key, which selects all records, was sent to %q", silent)
	}
}
