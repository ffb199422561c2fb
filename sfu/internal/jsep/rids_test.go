package jsep

import (
	"strings"
	"testing"
)

func TestRankRIDs(t *testing.T) {
	for want, line := range map[string]Line{
		"h,m,l":  {RIDs: []string{"0", "1", "2"}},
		"l,m,h":  {RIDs: []string{"q", "h", "f"}},
		"m,h":    {RIDs: []string{"LOW", "High"}},
		"m,,h,l": {RIDs: []string{"a", "b", "c", "d"}, RIDSizes: []int{3, 1, 4, 2}},
	} {
		if got := strings.Join(RankRIDs(line), ","); got != want {
			t.Errorf("%v: %s, want %s", line.RIDs, got, want)
		}
	}
}
