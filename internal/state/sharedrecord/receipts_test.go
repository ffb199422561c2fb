package sharedrecord

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/internal/state/statestore"
)

// withRow has three nodes with the row "key".
func withRow(t *testing.T, lastStore *statestore.Store) (a, b, c *labNode) {
	t.Helper()
	var all []*labNode
	a, b, c = addLabNode(t, &all, "a", nil), addLabNode(t, &all, "b", nil), addLabNode(t, &all, "c", lastStore)
	if err := a.Write(t.Context(), "key", "secret"); err != nil {
		t.Fatal(err)
	}
	return a, b, c
}

func (n *labNode) expectLacking(t *testing.T, when, want string) {
	t.Helper()
	err := n.Delete(t.Context(), "key")
	if got := fmt.Sprint(n.Confirm(t.Context(), "key")); got != want || err != nil {
		t.Errorf("%s, %s says that %s lack the deletion, want %s: %v", when, n.name, got, want, err)
	}
}

func TestDeletionIsIncompleteOnlyWhileANodeLacksIt(t *testing.T) {
	a, b, c := withRow(t, nil)
	addLabNode(t, a.all, "unmet", nil).down = true
	c.down = true
	a.expectLacking(t, "at first", "[c]")
	a.down = true
	b.expectLacking(t, "without the node that has deleted", "[c]")

	c.down = false
	if err := c.copyFrom(t.Context(), b.Self()); err != nil {
		t.Fatal(err)
	}
	c.silent = true
	b.expectLacking(t, "after a short return", "[]")

	addLabNode(t, a.all, "later", nil).down = true
	a.down = false
	a.expectLacking(t, "after a node has come and gone", "[]")
}

func TestNodeThatDropsReceiptsGetsOne(t *testing.T) {
	a, b, c := withRow(t, nil)
	c.isRelease = true
	a.expectLacking(t, "at first", "[]")
	c.down = true
	b.expectLacking(t, "later", "[]")
}

func TestDeletionWithoutReceiptsLacksASilentNode(t *testing.T) {
	a, _, c := withRow(t, nil)
	a.receive([]Row[words]{{Key: "key", Deleted: true, Kept: true}})
	c.silent = true
	a.expectLacking(t, "after a node of the release has deleted", "[c]")
}

func TestNodeWhoseDiskFailsLacksADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, err := statestore.Open(statestore.Options{Base: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		a, _, c := withRow(t, store)
		if err := store.Close(t.Context()); err != nil {
			t.Fatal(err)
		}

		a.expectLacking(t, "after the disk has gone", "[c]")
		if !c.Deleted("key") {
			t.Error("the deletion is not in force there")
		}
	})
}

// See docs/develop/formats.md.
func TestStoredReceiptsOpen(t *testing.T) {
	sample, errSample := os.ReadFile("../../../testdata/formats/projects-3/tombstone.json")
	store, err := statestore.Open(statestore.Options{Base: t.TempDir()})
	if err := errors.Join(err, errSample); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close(t.Context()) }()
	store.Put(statestore.Shared, "test", "key", store.Seal(sample))
	if err := store.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}

	var all []*labNode
	a := addLabNode(t, &all, "a", store)
	addLabNode(t, &all, "b", nil).down = true
	addLabNode(t, &all, "c", nil).down = true
	a.expectLacking(t, "after an upgrade", "[c]")
}
