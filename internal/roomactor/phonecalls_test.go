package roomactor

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestCallLogDropsOnlyOldEndedCalls(t *testing.T) {
	var log callLog
	log.set(callKey{"r", "running"}, room.CallStatus{State: "answered"})
	for i := range maxEndedCalls + 1 {
		log.set(callKey{"r", fmt.Sprint(i)}, room.CallStatus{State: "ended"})
	}
	for key, want := range map[callKey]bool{{"r", "running"}: true, {"r", "0"}: false, {"r", "1"}: true, {"other", "1"}: false} {
		if _, got := log.get(key); got != want {
			t.Errorf("%v is kept: %v", key, got)
		}
	}
}
