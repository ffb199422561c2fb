package segments

import (
	"slices"
	"testing"
)

// A bucket has objects under these names, and a later release must arrive at the same ones from the same state.
func TestNamesOfAStoredStateNeverChange(t *testing.T) {
	const zero = 1799057472131 // 2027-01-04T10:11:12.131Z
	n := naming{layout: layout{Playlist: "talk/all.m3u8", Prefix: "part"}, zero: zero}
	own, apart := entry{number: 7, init: 2, begun: zero + 4000}, entry{number: 7, init: 2, begun: zero + 4000, apart: true}
	got := []string{n.segmentName(own), n.segmentName(apart), n.initName(own), n.initName(apart), n.secondKey(n.Playlist), n.untilKey(entries{own})}
	n.Timestamp, n.Transport = true, true
	got = append(got, n.segmentName(own), n.segmentName(apart))

	want := []string{
		"part_00007.m4s", "part_20270104101112131_00007.m4s", "part_init_00002.mp4", "part_20270104101112131_init_00002.mp4",
		"talk/all_20270104101112131.m3u8", "talk/all_until_00007.m3u8", "part_20270104101116131.ts", "part_20270104101112131_20270104101116131.ts",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the names are %q, want %q", got, want)
	}
}
