package allocator

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// camera has three temporal layers of its lowest resolution, and two higher resolutions.
func camera(p Priority, current int) Track {
	return Track{Priority: p, Steps: []int{60_000, 90_000, 150_000, 500_000, 1_500_000}, Base: 2, Current: current}
}

func granted(budget int, tracks ...Track) (steps []int) {
	Allocate(budget, tracks)
	for _, t := range tracks {
		steps = append(steps, t.Granted)
	}
	return steps
}

func TestAllocate(t *testing.T) {
	screen := Track{Priority: Screen, Steps: []int{200_000, 1_000_000}, Base: 1, Current: 1}
	for name, c := range map[string]struct {
		budget int
		tracks []Track
		want   []int
	}{
		"everything fits":               {5_000_000, []Track{camera(Other, 0), camera(Other, Paused), screen}, []int{4, 4, 1}},
		"temporal layers go first":      {100_000, []Track{camera(Other, 4)}, []int{1}},
		"then the video pauses":         {40_000, []Track{camera(Other, 4)}, []int{Paused}},
		"a negative budget":             {-1_000, []Track{camera(Other, 4)}, []int{Paused}},
		"the screen before the speaker": {960_000, []Track{camera(Other, 4), camera(Speaker, 4), screen}, []int{Paused, 0, 1}},
		"the speaker before others":     {200_000, []Track{camera(Other, 4), camera(Other, 4), camera(Speaker, 4)}, []int{0, Paused, 2}},
		"all bases before an upgrade":   {800_000, []Track{camera(Other, 4), camera(Other, 4), camera(Speaker, 4)}, []int{2, 2, 3}},
		"equal tracks share":            {1_100_000, []Track{camera(Other, 4), camera(Other, 0)}, []int{3, 3}},
		"a step stays with its holder":  {700_000, []Track{camera(Other, 2), camera(Other, 3)}, []int{2, 3}},
		"no upgrade without headroom":   {510_000, []Track{camera(Other, 2)}, []int{2}},
		"no downgrade for a little":     {490_000, []Track{camera(Other, 3)}, []int{3}},
		"a screen that does not fit":    {300_000, []Track{camera(Speaker, 4), {Priority: Screen, Steps: []int{900_000}}}, []int{Paused, 0}},
		"too little for a screen":       {90_000, []Track{camera(Speaker, 4), {Priority: Screen, Steps: []int{900_000}}}, []int{1, Paused}},
		"a barred step":                 {5_000_000, []Track{{Steps: []int{1, 2, 3}, Barred: 1}}, []int{1}},
		"no pause for a little":         {55_000, []Track{camera(Other, 0)}, []int{0}},
	} {
		if got := granted(c.budget, c.tracks...); !slices.Equal(got, c.want) {
			t.Errorf("%s: steps %v, want %v", name, got, c.want)
		}
	}
}

// The result stays within the budget and its margin, settles, and is complete at the wanted budget.
func TestAllocateProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tracks := make([]Track, rapid.IntRange(1, 8).Draw(t, "tracks"))
		for i := range tracks {
			steps := rapid.SliceOfN(rapid.IntRange(1, 3_000_000), 1, 7).Draw(t, "steps")
			slices.Sort(steps)
			tracks[i] = Track{
				Priority: Priority(rapid.IntRange(0, 2).Draw(t, "priority")), Steps: steps,
				Base: rapid.IntRange(0, len(steps)-1).Draw(t, "base"), Current: rapid.IntRange(Paused, len(steps)-1).Draw(t, "current"),
			}
		}
		budget := rapid.IntRange(0, 10_000_000).Draw(t, "budget")
		changed := false
		for range 2 * len(tracks) * 7 {
			if total := Allocate(budget, tracks); total > budget/100*keepShare {
				t.Fatalf("%d of %d", total, budget)
			}
			changed = false
			for i := range tracks {
				changed, tracks[i].Current = changed || tracks[i].Current != tracks[i].Granted, tracks[i].Granted
			}
		}
		if changed {
			t.Fatalf("the allocation oscillates: %+v", tracks)
		}
		if wanted := Wanted(tracks); wanted > 0 {
			if Allocate(wanted, tracks); Wanted(tracks) != 0 {
				t.Fatalf("%d is not enough for %+v", wanted, tracks)
			}
		}
	})
}

func TestReservePausesNothing(t *testing.T) {
	for budget, want := range map[int]int{600_000: 450_000, 64_000: 64_000} {
		if got := Reserve(budget, 25, []Track{camera(Other, 3)}); got != want {
			t.Errorf("%d of %d, want %d", got, budget, want)
		}
	}
}

func TestBackoff(t *testing.T) {
	var b Backoff
	now := int64(time.Hour)
	for _, c := range []struct{ lasted, wait time.Duration }{{60, 2}, {1, 4}, {1, 8}, {7, 16}, {1, 16}, {9, 2}} {
		b.Upgraded(now)
		now += int64(c.lasted * time.Second)
		b.Downgraded(now)
		if now += int64(c.wait * time.Second); !b.Waiting(now-1) || b.Waiting(now) {
			t.Errorf("after %d s the wait is %v, not %d s", c.lasted, time.Duration(b.wait), c.wait)
		}
	}
}
