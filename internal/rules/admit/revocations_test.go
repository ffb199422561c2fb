package admit

import (
	"context"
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
