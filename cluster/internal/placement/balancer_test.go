package placement

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func idle(names ...string) []Load {
	var loads []Load
	for _, name := range names {
		loads = append(loads, Load{Node: name, Served: -1})
	}
	return loads
}

func TestInflightSpreadsABurst(t *testing.T) {
	f := New("a", false, func() room.Usage { return room.Usage{} }, 1400*time.Millisecond)
	got := map[string]int{}
	for range 40 {
		// All asked before anything was created: everybody looks empty.
		ranking, _, _ := f.Choose(f.View(), idle("a", "b", "c", "d"))
		got[ranking.Best()]++
	}
	for name, n := range got {
		if n != 10 {
			t.Errorf("%s got %d of 40", name, n)
		}
	}
}

func TestInflightCountsWhatUsageCannotShow(t *testing.T) {
	f := New("a", false, func() room.Usage { return room.Usage{} }, 1400*time.Millisecond)
	b := Load{Node: "b", Served: -1}
	before := f.View()
	_, finish, _ := f.Choose(f.View(), idle("b"))
	if n := f.count(b, before); n != 1 {
		t.Errorf("a creation under way counts %d", n)
	}
	finish(Made)
	if n := f.count(b, before); n != 1 {
		t.Errorf("a room made after the question counts %d", n)
	}
	after := Load{Node: "b", Served: -1, Usage: room.Usage{Rooms: 1}}
	if n := f.count(after, f.View()); n != 0 {
		t.Errorf("a room made before the question counts %d", n)
	}
	if n := f.count(after, before); n != 0 {
		t.Errorf("a room that the answer shows counts %d", n)
	}
	_, finish, _ = f.Choose(f.View(), []Load{after})
	finish(NotMade)
	if n := f.count(b, before); n != 1 {
		t.Errorf("with a failed creation %d count", n)
	}
}

func TestInflightForgets(t *testing.T) {
	f := New("a", false, func() room.Usage { return room.Usage{} }, 1400*time.Millisecond)
	for range 1000 {
		v := f.View()
		_, finish, _ := f.Choose(v, idle("b"))
		finish(Made)
		f.Leave(v)
	}
	if len(f.views) != 0 || len(f.nodes["b"].finished) > 1 {
		t.Errorf("%d views and %d finished creations are kept", len(f.views), len(f.nodes["b"].finished))
	}
}

// The second burst after another begins when the rooms of the first are new, and
// goes on when they are not: who has asked must not pass over itself, whose rooms
// it counts at that later time.
func TestInflightWhenRoomsAreNoLongerNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		usage := room.Usage{}
		f := New("a", false, func() room.Usage { return usage }, 1400*time.Millisecond)
		others := func() []Load {
			return []Load{{Node: "a", Served: -1}, {Node: "b", Served: 50, UnderWay: 10, New: 50, Usage: room.Usage{Rooms: 50}, At: time.Now()}}
		}
		for range 10 {
			f.Begin()
		}
		for range 50 { // each order of ours stands for two
			ranking, _, _ := f.Choose(f.View(), []Load{{Node: "a", Served: -1}, {Node: "b", UnderWay: 10}})
			if ranking.Best() == "a" {
				f.BeginLocal()
				usage.Rooms += 2
			}
		}
		time.Sleep(recentFor - time.Millisecond)
		loads := others()
		time.Sleep(2 * time.Millisecond) // the first burst is no longer new
		got := map[string]int{}
		for range 20 {
			ranking, _, _ := f.Choose(f.View(), loads)
			got[ranking.Best()]++
			if ranking.Best() == "a" {
				usage.Rooms++
			}
		}
		if got["a"] < 8 || got["a"] > 12 {
			t.Errorf("the second burst went to %v", got)
		}
	})
}

func TestLocalCreationsCountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		usage := room.Usage{Rooms: 100}
		f := New("a", false, func() room.Usage { return usage }, time.Second)
		check := func(when string, wantRooms, wantOld int) {
			t.Helper()
			rooms, fresh, _ := f.Report()
			all := rooms + f.count(Load{Node: "a", Served: -1, Usage: usage}, 0)
			if all != wantRooms || rooms-fresh != wantOld {
				t.Errorf("%s: %d rooms, %d of them old; want %d and %d", when, all, rooms-fresh, wantRooms, wantOld)
			}
		}
		_, finish, _ := f.Choose(f.View(), idle("a"))
		f.BeginLocal()
		check("before the usage has them", 102, 100)
		usage.Rooms++
		f.BeginLocal()
		check("when it has one of three", 103, 100)
		usage.Rooms += 2
		check("when it has all", 103, 100)
		finish(Made)
		f.EndLocal()
		f.EndLocal()
		usage.Rooms -= 50
		f.BeginLocal()
		check("after deletions", 54, 50)
		f.EndLocal()
		time.Sleep(recentFor)
		check("after a failed creation", 53, 53)
	})
}

func TestSlowBurstSpreads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := map[string]int{}
		f := New("a", false, func() room.Usage { return room.Usage{Rooms: got["a"]} }, 2*recentFor)
		f.Begin()
		polled := time.Now()
		for i := range 40 {
			if i == 20 {
				time.Sleep(recentFor)
			}
			ranking, _, _ := f.Choose(0, []Load{{Node: "a", Served: -1}, {Node: "b", UnderWay: 3, At: polled}})
			got[ranking.Best()]++
		}
		if got["a"] != 20 {
			t.Errorf("the burst went to %v", got)
		}
	})
}
