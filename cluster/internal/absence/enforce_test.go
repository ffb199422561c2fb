package absence

import (
	"context"
	"errors"
	"testing"
	"time"
)

// An ended context stands for a room that does not respond in time.
func TestOnlyTheTombstoneOfAMemberWaitsForItsRoom(t *testing.T) {
	a := connected(t, 1)[0]
	createHeld(t, a)
	ended, cancel := context.WithCancel(t.Context())
	cancel()

	for member, want := range map[string]error{"": nil, "peer": context.Canceled} {
		if err := a.enforce(ended, a.newEntry("r", member, time.Now())); !errors.Is(err, want) {
			t.Errorf("member %q: %v, want %v", member, err, want)
		}
	}
}

func TestTombstoneOfAPeerThatTheRoomLacksIsEnforced(t *testing.T) {
	a := connected(t, 1)[0]
	createHeld(t, a)

	if err := a.enforce(t.Context(), a.newEntry("r", "peer", time.Now())); err != nil {
		t.Error(err)
	}
}
