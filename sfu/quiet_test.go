package sfu_test

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// TestQuietScreen: who joins while somebody shares a screen on which little
// changes, with simulcast, sees it.
func TestQuietScreen(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		lab := sfupeer.NewLab(t)
		room := lab.Room(sfu.RoomOptions{})
		a, _ := lab.Join(room, "a", sfupeer.Options{})
		early, _ := lab.Join(room, "b", sfupeer.Options{})
		publish(t, a, &sfupeer.Source{
			ID: "a:screen", Kind: "video", Codec: "VP8", RIDs: []string{"l", "m", "h"}, Interval: time.Second, Packets: 1,
		})
		lab.Flows(early, "a:screen", 4) // long enough for no layer to count as active
		late, _ := lab.Join(room, "c", sfupeer.Options{})
		lab.Flows(late, "a:screen", 2)
		lab.Sound(late, "a:screen")
	})
}
