package roomid

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
)

// An arbiter that takes over is told of what the one before it granted, and a
// grant that is overtaken by its question is void.
func TestClaims(t *testing.T) {
	c := newClaims(func(id room.ID) bool { return id == "here" }, func() time.Duration { return time.Hour })
	if v := c.query("here", "t", "x"); !v.Taken {
		t.Error("a room that lives here is free")
	}
	if !c.begin("r", "mine") || c.begin("r", "other") {
		t.Error("two claims at once")
	}
	c.ask("r", "arbiter1")
	if v := c.query("r", "mine", "arbiter2"); v.Taken || !c.grant("r") {
		t.Error("a claim stands in its own way")
	}
	if v := c.query("r", "theirs", "arbiter2"); !v.Taken {
		t.Error("a granted id is free")
	}
	c.end("r", "owner")
	if v := c.query("r", "theirs", "arbiter2"); v.Taken || v.Owner != "owner" {
		t.Errorf("after creation: %+v", v)
	}
	c.begin("s", "mine")
	c.ask("s", "arbiter1")
	if v := c.query("s", "theirs", "arbiter1"); v.Taken || !c.grant("s") {
		t.Error("the same arbiter's other question voids the claim")
	}
	c.begin("u", "mine")
	c.ask("u", "arbiter1")
	c.query("u", "theirs", "arbiter2")
	if c.grant("u") {
		t.Error("a grant of an arbiter that is overtaken counts")
	}
}

func TestArbiterIsTheSameForAll(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SliceOfNDistinct(rapid.StringMatching(`[a-z]{1,5}@h`), 2, 8, rapid.ID).Draw(t, "names")
		id := room.ID(rapid.String().Draw(t, "id"))
		want := ArbiterOf(id, names[0], names[1:])
		for i, self := range names {
			others := append(append([]string{}, names[:i]...), names[i+1:]...)
			if got := ArbiterOf(id, self, rapid.Permutation(others).Draw(t, "others")); got != want {
				t.Fatalf("%s thinks %s, not %s", self, got, want)
			}
		}
		// When another node leaves, nothing changes.
		for i, gone := range names {
			if gone != want && len(names) > 1 {
				rest := append(append([]string{}, names[:i]...), names[i+1:]...)
				if got := ArbiterOf(id, rest[0], rest[1:]); got != want {
					t.Fatalf("%s left and the arbiter went from %s to %s", gone, want, got)
				}
			}
		}
	})
}

func TestArbitersAreSpread(t *testing.T) {
	got := map[string]int{}
	for i := range 4000 {
		got[ArbiterOf(room.ID(fmt.Sprint("room", i)), "f1@h", []string{"f2@h", "f3@h", "f4@h"})]++
	}
	for name, n := range got {
		if n < 800 || n > 1200 {
			t.Errorf("%s is the arbiter of %d of 4000", name, n)
		}
	}
}

func TestCustomRoomsForget(t *testing.T) {
	alive := map[room.ID]bool{}
	c := NewCustom(func(id room.ID) bool { return alive[id] })
	for i := range 10 * customPruneMin {
		c.Add(room.ID(fmt.Sprint(i)))
	}
	if len(c.ids) > customPruneMin {
		t.Errorf("%d rooms that ended are kept", len(c.ids))
	}
}

func TestRetriesDoNotExtendARecentClaim(t *testing.T) {
	var recent recentClaims
	began := time.Now()
	for _, step := range []struct {
		after     time.Duration
		token     string
		contested bool
	}{{0, "a", false}, {0, "a", false}, {roomactor.Lease - 1, "b", true}, {roomactor.Lease - 1, "a", true}, {roomactor.Lease, "c", false}} {
		if recent.add("room", step.token, began.Add(step.after)) != step.contested {
			t.Errorf("want %+v", step)
		}
	}
}

func TestServerMade(t *testing.T) {
	for range 100 {
		if id := room.NewID(); !ServerMade(id) {
			t.Errorf("%s", id)
		}
	}
	for _, id := range []room.ID{"", "mine", "39684204-0000-1000-8000-000000000000", "39684204-0000-4000-8000-00000000000G", "39684204x0000-4000-8000-000000000000"} {
		if ServerMade(id) {
			t.Errorf("%s", id)
		}
	}
}
