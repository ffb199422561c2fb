package sfu_test

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

func TestMoveGap(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		const limit = 200 * time.Millisecond
		a, b, _ := movingRoom(t)
		mover, speaker, listener := travel(t, a, "mover"), travel(t, a, "speaker"), travel(t, a, "listener")
		publish(t, mover.Client, audio("moving"))
		publish(t, speaker.Client, audio("staying"))
		longestGap := func(c *traveler, id string) time.Duration {
			a.Flows(c.Client, id, 25)
			return c.Received(id).Longest
		}
		longestGap(mover, "staying")
		longestGap(listener, "moving")
		mover.move(b, "a", "b", sfu.Rules{Permissions: sfu.DefaultPermissions()})
		down, up, undisturbed := longestGap(mover, "staying"), longestGap(listener, "moving"), longestGap(listener, "staying")
		t.Logf("longest gap to the moving peer %v, from it %v, between the others %v", down, up, undisturbed)
		if max(down, up) > limit || undisturbed > 25*time.Millisecond {
			t.Errorf("want at most %v for the moving peer, and no gap for the others", limit)
		}
	})
}
