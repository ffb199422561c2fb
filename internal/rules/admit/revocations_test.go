package admit

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestPagesHaveEachRevocationOnce(t *testing.T) {
	list := Revocations[int]{Limit: 5}
	for key := range 5 {
		list.Add(key, 1)
	}
	list.Add(1, 2)
	got, next := list.Page(0, 2)
	list.Add(5, 1) // drops the first between two pages
	for range 3 {
		var page []Revocation[int]
		page, next = list.Page(next, 2)
		got = append(got, page...)
	}
	if want := []Revocation[int]{{0, 1}, {1, 2}, {2, 1}, {3, 1}, {4, 1}, {5, 1}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestChangesOfRevocationsAreReported(t *testing.T) {
	var got []Revocation[string]
	list := Revocations[string]{Limit: 1}
	list.OnChange(func(key string, until int64) { got = append(got, Revocation[string]{key, until}) })
	for _, r := range []Revocation[string]{{"a", 5}, {"a", 4}, {"a", 6}, {"b", 1}} {
		list.Add(r.Key, r.Until)
	}
	if want := []Revocation[string]{{"a", 5}, {"a", 6}, {"b", 1}, {"a", 0}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestDeletionReachesADistantNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var owner, distant Deletions
		owner.Margin = func() time.Duration { return time.Second }
		owner.Ask = func(ctx context.Context, request []byte) [][]byte {
			if time.Sleep(syncLimit + time.Millisecond); ctx.Err() != nil {
				return nil
			}
			response, _ := distant.Handle(ctx, request)
			return [][]byte{response}
		}
		owner.Add("r", 5500)
		if owner.Sync(t.Context(), "r"); !distant.Revokes("r", 5500) {
			t.Error("the other node accepts the room's tokens")
		}
	})
}

func TestRemovedPeerHasAKeyOfItsOwn(t *testing.T) {
	if key := SubjectKey("a", "bc"); key == "abc" || key == SubjectKey("ab", "c") {
		t.Errorf("%q also revokes other tokens", key)
	}
}

func TestFullListDropsDeletedRoomsBeforeRemovedUsers(t *testing.T) {
	var d Deletions
	d.Limit = 20
	d.Add(SubjectKey("r", "ana"), 1)
	for i := range 100 {
		d.Add(fmt.Sprint("room", i), 2)
	}
	if d.Until(SubjectKey("r", "ana")) == 0 || d.Until("room80") != 0 || d.Until("room81") == 0 {
		t.Errorf("after many rooms: %v", d.Latest(99))
	}

	for i := range 100 {
		d.Add(SubjectKey("r", fmt.Sprint(i)), 3)
	}
	d.Add("new", 4)
	all, _ := d.Page(0, 99)
	if len(all) != 20 || all[0].Key != "room99" || all[19].Key != "new" {
		t.Errorf("after many users, the newest rooms must stay: %v", all)
	}

	var copied Deletions
	copied.Limit = 20
	for i := range 20 {
		copied.Add(fmt.Sprint("later", i), 9)
	}
	copied.Merge(all)
	if copied.Until(SubjectKey("r", "99")) == 0 {
		t.Errorf("a list full of rooms ignores the users of another node: %v", copied.Latest(99))
	}
}

func TestFloodOfOneProjectDropsOnlyItsOwnRevocations(t *testing.T) {
	const loud, quiet = "loud_paaaaaaaaaa--", "quiet_paaaaaaaaaa--"
	var list Deletions
	list.Limit = 20
	kept := []string{quiet + "room", SubjectKey(quiet+"room", "anna"), "room"}
	for _, key := range kept {
		list.Add(key, 1)
	}
	for i := range 100 {
		list.Add(SubjectKey(loud+"room", fmt.Sprint(i)), 10)
	}
	list.Merge([]Revocation[string]{{quiet + "older", 2}})

	for _, key := range append(kept, quiet+"older", SubjectKey(loud+"room", "99")) {
		if list.Until(key) == 0 {
			t.Errorf("%q is dropped", key)
		}
	}
	if all, _ := list.Page(0, 100); len(all) != 20 {
		t.Errorf("the list has %d entries", len(all))
	}
}
