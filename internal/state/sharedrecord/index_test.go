package sharedrecord

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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
		if len(table.index) != 1 {
			t.Errorf("the index has %v", table.index)
		}
	})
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

type unsealed struct{}

func (unsealed) Seal(secret string) ([]byte, error)   { return []byte(secret), nil }
func (unsealed) Unseal(sealed []byte) (string, error) { return string(sealed), nil }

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
	options := Options{Store: store, Sealer: unsealed{}, Nodes: apartFromAll()}
	table, err := OpenTable[string]("test", options)
	must(err)
	must(table.Write(t.Context(), "a", "first"))
	must(table.Delete(t.Context(), "a"))
	update := Row[string]{Key: "a", At: time.Now().UnixNano(), Value: "second"}
	sealed, err := table.seal(update)
	must(err)
	table.queue(update, sealed)
	must(store.Sync(t.Context()))
	restarted, err := OpenTable[string]("test", options)
	must(err)
	if value, found := restarted.Get("a"); found {
		t.Errorf("the deleted row has returned as %q", value)
	}
}
