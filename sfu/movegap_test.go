package sfu_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// A busy machine interrupts every call, so a move is compared with a call that runs beside it. Load
// can also delay just the steps of one move, but a slow step in the code delays all attempts.
func TestMoveGap(t *testing.T) {
	t.Parallel()
	const limit, attempts = 200 * time.Millisecond, 6
	for attempt := range attempts {
		extra := time.Hour
		t.Run(fmt.Sprint(attempt), func(t *testing.T) { extra = extraGapOfMove(t) })
		if extra <= limit || t.Failed() {
			return
		}
	}
	t.Errorf("each of %d moves has interrupted the audio for over %v longer than an undisturbed call", attempts, limit)
}

func extraGapOfMove(t *testing.T) time.Duration {
	a, b, _ := movingRoom(t)
	mover, speaker, listener := travel(t, a, "mover"), travel(t, a, "speaker"), travel(t, a, "listener")
	publish(t, mover.Client, audio("moving"))
	publish(t, speaker.Client, audio("staying"))
	longestGap := func(c *traveler, id string) time.Duration {
		had := c.Received(id).Packets
		a.Until("packets of "+id, c.Client, func() bool { return c.Received(id).Packets > had+25 })
		return c.Received(id).Longest
	}
	longestGap(mover, "staying")
	longestGap(listener, "moving")
	rules := sfu.Rules{Permissions: sfu.DefaultPermissions()}
	wait.For(t, "a move", func() bool { return mover.moveTo(t.Context(), b, "a", "b", rules) == nil })
	down, up, undisturbed := longestGap(mover, "staying"), longestGap(listener, "moving"), longestGap(listener, "staying")
	t.Logf("longest gap to the moving peer %v, from it %v, between the others %v", down, up, undisturbed)
	return max(down, up) - undisturbed
}
