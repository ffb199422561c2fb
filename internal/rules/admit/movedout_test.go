package admit

import (
	"errors"
	"testing"
)

func TestMoveBackPassesALockOfTheSameMeeting(t *testing.T) {
	const movedOut, now = 5_000, 9_000_000 // in milliseconds and in microseconds
	on := Setting{At: 1, Value: 1}

	for name, c := range map[string]struct {
		meeting  Meeting
		movedOut int64
		want     error
	}{
		"a lock":         {Meeting{Settings: map[string]Setting{Locked: on}}, movedOut, nil},
		"a waiting room": {Meeting{Settings: map[string]Setting{WaitingRoom: on}}, movedOut, nil},
		"a stranger":     {Meeting{Settings: map[string]Setting{Locked: on}}, 0, ErrLocked},
		"an earlier end": {Meeting{Settings: map[string]Setting{Locked: on, lastEnd: {At: 4_000_000}}}, movedOut, nil},
		"a later end":    {Meeting{Settings: map[string]Setting{Locked: on, lastEnd: {At: 6_000_000}}}, movedOut, ErrLocked},
		"a denial": {
			Meeting{Settings: map[string]Setting{WaitingRoom: on}, Visitors: map[string]Visitor{VisitorID("", "ana"): {Status: denied, At: now, Seen: now}}},
			movedOut, ErrDenied,
		},
	} {
		arrival := Arrival{MovedOut: c.movedOut, Step: Connect, Identity: "ana"}
		if got := c.meeting.Enter(arrival, func() int { return 0 }, now).Err; !errors.Is(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
