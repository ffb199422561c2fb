//go:build e2e && bench

package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// TestBenchSegmentDelay measures the time from the end of a segment of 2 s, by its date in the playlist, until the
// S3 server has written it. The video has LiveKit's default size, and shows one camera.
func TestBenchSegmentDelay(t *testing.T) {
	l := startSegmentLab(t, 1)
	e := l.ask(l.Nodes[0], "start", map[string]any{"request": map[string]any{
		"roomName": "talk", "template": map[string]any{},
		"outputs": []any{map[string]any{"segments": map[string]any{"playlistName": "all", "segmentDuration": 2, "s3": l.linkToStore("9500").s3}}},
	}})
	for range 4 {
		l.awaitMore("all.m3u8", 5)
	}
	p, _ := l.stored("all.m3u8")
	l.ask(l.Nodes[0], "stop", map[string]any{"egressId": e.EgressID})

	var delays []time.Duration
	for _, s := range p.Segments {
		end := s.Date.Add(time.Duration(s.Duration * float64(time.Second)))
		delays = append(delays, l.object("all.m3u8", s.URI).ModTime().Sub(end).Round(time.Millisecond))
	}
	t.Log(delays)

	slices.Sort(delays)
	longest := delays[len(delays)-1]
	fmt.Printf("%d segments are in the bucket after a median of %v, and at most %v\n", len(delays), delays[len(delays)/2], longest)
	if longest > time.Second {
		t.Error("the target is 1 s")
	}
}
