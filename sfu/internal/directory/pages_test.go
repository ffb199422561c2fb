package directory

import (
	"fmt"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

func TestRosterPagesListEachEndpointOnce(t *testing.T) {
	var entries []*dialect.Entry
	var want, got []string
	for i := range 1000 {
		want = append(want, fmt.Sprintf("%03d", i))
		entries = append(entries, &dialect.Entry{Endpoint: dialect.EndpointInfo{ID: want[i], Type: dialect.TypeWebRTC}})
	}
	entries[900].Endpoint.Type = "recording"
	var pages RosterPages
	for _, e := range pages.First(entries) {
		got = append(got, e.Endpoint.ID)
	}
	if len(got) != FirstRosterPage+1 || got[FirstRosterPage] != "900" {
		t.Fatalf("the first page is %v", got)
	}
	got = append(got, pages.Take([]string{"700", "700", "000", "unknown"})...)
	for !pages.Done() {
		page := pages.Next()
		if got = append(got, page...); len(page) > rosterPage {
			t.Fatalf("a page has %d entries", len(page))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the pages have %v", got)
	}
}
