package sharedrecord

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

type words string

func (w words) Terms() []string { return strings.Fields(string(w)) }

func apartFromAll() pair {
	p := pair{apart: new(atomic.Bool)}
	p.apart.Store(true)
	return p
}

func TestHavingFollowsChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, err := OpenTable[words]("test", Options{Nodes: apartFromAll()})
		expect := func(err error, terms string, want ...words) {
			t.Helper()
			time.Sleep(time.Second)
			if got := table.Having(strings.Fields(terms)...); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%q finds %q, want %q: %v", terms, got, want, err)
			}
		}
		expect(err, "a")
		expect(table.Write(t.Context(), "2", "a b b"), "a b", "a b b")
		expect(table.Write(t.Context(), "1", "b c"), "b", "a b b", "b c")
		expect(table.Write(t.Context(), "2", "c"), "a")
		expect(nil, "c", "b c", "c")
		expect(table.Delete(t.Context(), "1"), "b c", "c")
		if len(table.index) != 2 { // one term is that of the tombstones
			t.Errorf("the index has %v", table.index)
		}
	})
}

// measuredLink leads to a table that sends nothing by itself, and counts the requests and their bytes.
type measuredLink struct {
	pair
	other           Table[words]
	requests, bytes int
}

func (l *measuredLink) AskAll(ctx context.Context, _ string, args []byte) []nodes.Reply {
	body, err := l.other.Serve(ctx, args)
	l.requests, l.bytes = l.requests+1, l.bytes+len(args)+len(body)
	return []nodes.Reply{{Node: "other", Body: body, Err: err}}
}

// tableThatMissed has the rows of before and 1,000 unrelated ones. The other node has changed them to after.
func tableThatMissed(t *testing.T, before, after map[string]words) (Table[words], *measuredLink) {
	t.Helper()
	link := &measuredLink{}
	own, err := OpenTable[words]("test", Options{Nodes: link})
	if err != nil {
		t.Fatal(err)
	}
	if link.other, err = OpenTable[words]("test", Options{Nodes: apartFromAll()}); err != nil {
		t.Fatal(err)
	}
	for i := range 1000 {
		own.Put(Row[words]{Key: fmt.Sprint(i), Value: "unrelated"})
		link.other.Put(Row[words]{Key: fmt.Sprint(i), At: 1, Value: "unrelated"})
	}
	for key, value := range before {
		own.Put(Row[words]{Key: key, Value: value})
	}
	for key, value := range after {
		link.other.Put(Row[words]{Key: key, At: time.Now().UnixNano(), Value: value, Deleted: value == ""})
	}
	return own, link
}

func TestRowsOfATermAreRefreshedWithoutTheOthers(t *testing.T) {
	table, link := tableThatMissed(t,
		map[string]words{"deleted": "a 1", "left": "a 2", "entered": "b 3"},
		map[string]words{"deleted": "", "left": "b 2", "entered": "a 3", "created": "a 4"})
	table.RefreshHaving(t.Context(), "a")
	got := table.Having("a")
	slices.Sort(got)
	if !slices.Equal(got, []words{"a 3", "a 4"}) || link.requests != 1 || link.bytes > 1000 {
		t.Errorf("the term has %q after %d requests with %d bytes", got, link.requests, link.bytes)
	}
}

func TestChangeSeesTheRowsThatShareItsNextTerms(t *testing.T) {
	for name, c := range map[string]struct {
		before   map[string]words
		requests int
	}{
		"current row": {map[string]words{"row": "a"}, 1},
		"changed row": {map[string]words{"row": "old"}, 2},
		"missing row": {nil, 2},
	} {
		table, link := tableThatMissed(t, c.before, map[string]words{"row": "a", "first": "a 1", "second": "added 2"})
		table.RefreshForChange(t.Context(), "row", func(w words) []string { return append(w.Terms(), "added") })
		if got := table.Having("a", "added"); len(got) != 3 || link.requests != c.requests || link.bytes > 1000 {
			t.Errorf("%s: the terms have %q after %d requests with %d bytes", name, got, link.requests, link.bytes)
		}
	}
}

// counted counts how often a reader looks at it.
type counted struct {
	Key, Room string
	looks     *int
}

func (c counted) ID() string                { return c.Key }
func (c counted) Group() string             { *c.looks++; return c.Room }
func (c counted) Merged(o counted) counted  { return o }
func (c counted) Expired(at time.Time) bool { return at.IsZero() }

func TestGroupIsReadWithoutTheOthers(t *testing.T) {
	set, err := Open[counted]("test", Options{Nodes: apartFromAll()})
	if err != nil {
		t.Fatal(err)
	}
	looks := 0
	for i := range 100 {
		set.Put(counted{Key: fmt.Sprint(i), Room: fmt.Sprint(i / 2), looks: &looks})
	}
	looks = 0
	if found, _ := set.Fetch(t.Context(), Selection{Group: "7"}); len(found) != 2 || looks > 10 {
		t.Errorf("found %d records after %d looks", len(found), looks)
	}
	set.Expire(time.Time{})
	if len(set.index) > 0 {
		t.Errorf("the index has %d groups of expired records", len(set.index))
	}
}

// The process may end before commit has settled the update.
func TestUpdateIsNotWrittenOverADeletion(t *testing.T) {
	store, err := statestore.Open(statestore.Options{Base: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	defer func() { must(store.Close(t.Context())) }()
	options := Options{Store: store, Nodes: apartFromAll()}
	table, err := OpenTable[string]("test", options)
	must(err)
	must(table.Write(t.Context(), "a", "first"))
	must(table.Delete(t.Context(), "a"))
	update := Row[string]{Key: "a", At: time.Now().UnixNano(), Value: "second"}
	sealed := table.seal(update)
	table.queue(update, sealed)
	must(store.Sync(t.Context()))
	restarted, err := OpenTable[string]("test", options)
	must(err)
	if value, found := restarted.Get("a"); found {
		t.Errorf("the deleted row has returned as %q", value)
	}
}
