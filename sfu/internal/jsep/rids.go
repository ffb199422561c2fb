package jsep

import (
	"cmp"
	"slices"
	"strings"
)

// RankRIDs names the simulcast streams of an m-line "h", "m" and "l", in the order of l.RIDs. The
// smallest of more than three get "". It goes by their declared sizes, then by customary names, and
// else takes the first for the largest, as OBS does.
func RankRIDs(l Line) []string {
	customary := map[string]int{"q": 1, "l": 1, "lo": 1, "low": 1, "m": 2, "mid": 2, "med": 2, "medium": 2, "h": 3, "hi": 3, "high": 3, "f": 4, "full": 4}
	declared, order := !slices.Contains(l.RIDSizes, 0) && len(l.RIDSizes) == len(l.RIDs), make([]int, len(l.RIDs))
	size := func(i int) int {
		if declared {
			return l.RIDSizes[i]
		}
		return customary[strings.ToLower(l.RIDs[i])]
	}
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(size(b), size(a)) })
	names := make([]string, len(l.RIDs))
	for rank, name := range []string{"h", "m", "l"}[:min(len(order), 3)] {
		names[order[rank]] = name
	}
	return names
}
