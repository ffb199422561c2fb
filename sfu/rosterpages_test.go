package sfu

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
		entries = append(entries, &dialect.Entry{Endpoint: EndpointInfo{ID: want[i], Type: TypeWebRTC}})
	}
	entries[900].Endpoint.Type = "recording"
	var pages rosterPages
	for _, e := range pages.first(entries) {
		got = append(got, e.Endpoint.ID)
	}
	if len(got) != firstRosterPage+1 || got[firstRosterPage] != "900" {
		t.Fatalf("the first page is %v", got)
	}
	got = append(got, pages.take([]string{"700", "700", "000", "unknown"})...)
	for !pages.done() {
		page := pages.next()
		if got = append(got, page...); len(page) > rosterPage {
			t.Fatalf("a page has %d entries", len(page))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the pages have %v", got)
	}
}
