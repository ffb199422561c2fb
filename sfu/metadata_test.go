package sfu_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// TestTracksMetadata: with RawMetadata the room's owner gets the client's text, and all
// tracks of a peer together have at most 1 MB of it.
func TestTracksMetadata(t *testing.T) {
	lab := sfupeer.NewLab(t, func(o *sfu.EngineOptions) { o.RawMetadata = true })
	var log eventLog
	room := lab.Room(sfu.RoomOptions{Events: log.add})
	a, _ := lab.Join(room, "a", sfupeer.Options{})
	var tracks []*sfupeer.Source
	for _, id := range []string{"1", "2", "3", "4", "5"} {
		tracks = append(tracks, video(id))
	}
	publish(t, a, tracks...)
	wait.For(t, "all tracks are published", func() bool { return strings.Count(strings.Join(log.text(), "\n"), "added a") == len(tracks) })
	large := json.RawMessage(`[1.0,"` + strings.Repeat("x", 250_000) + `"]`)
	for _, track := range tracks {
		say(t, a, "updateTrackMetadata", map[string]any{"trackId": track.ID, "trackMetadata": large})
	}
	say(t, a, "updateTrackMetadata", map[string]any{"trackId": "none", "trackMetadata": large})
	say(t, a, "updateEndpointMetadata", map[string]any{"metadata": "done"})
	lab.Until("a hears of the last change", a, func() bool { return a.Count("endpointUpdated") == 1 })
	if n := a.Count("metadataRefused"); n != 1 {
		t.Errorf("%d changes were refused, want that of the fifth track", n)
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	taken := 0
	for _, e := range log.list {
		if e, ok := e.(sfu.TrackMetadataUpdated); ok {
			if raw, _ := e.Track.Metadata.(json.RawMessage); string(raw) != string(large) {
				t.Errorf("track %s: %T %.20s", e.Track.ID, e.Track.Metadata, raw)
			}
			taken++
		}
	}
	if taken != 4 {
		t.Errorf("%d changes were taken, want 4", taken)
	}
}
