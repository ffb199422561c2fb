package admit

import (
	"slices"
	"testing"
)

func TestLatestOfALimitedList(t *testing.T) {
	list := Revocations[int]{Limit: 3}
	for key := range 5 {
		list.Add(key, 7)
	}
	kept := []Revocation[int]{{2, 7}, {3, 7}, {4, 7}}
	for size, want := range map[int][]Revocation[int]{2: kept[1:], 4: kept, 100: kept} {
		if got := list.Latest(size); !slices.Equal(got, want) {
			t.Errorf("the latest %d: %v, want %v", size, got, want)
		}
	}
}
