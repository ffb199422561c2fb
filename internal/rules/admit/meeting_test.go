package admit

import (
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"testing"
)

func TestJoinMutedAboveASize(t *testing.T) {
	m := Meeting{Settings: map[string]Setting{JoinMutedAbove: {Value: 5}}}
	for present, want := range map[int]bool{4: false, 5: true} {
		if d := m.Enter(Arrival{Peer: "a"}, func() int { return present }, 1); d.Muted != want {
			t.Errorf("with %d peers: %+v", present, d)
		}
	}
}

func TestRetryDoesNotUndoAConcurrentAdmission(t *testing.T) {
	m, guest := Meeting{Settings: map[string]Setting{WaitingRoom: {Value: 1}}}, Arrival{Peer: "a", Step: Connect}
	m, _ = m.Merge(m.Enter(guest, nil, 1).Change, 1)
	plan, _ := m.Plan(Command{Tool: Admit, Target: "a"}, nil, 2)
	m, _ = m.Merge(m.Enter(guest, nil, listedFor).Change, listedFor)
	m, _ = m.Merge(plan.Change, listedFor)
	if d := m.Enter(guest, nil, listedFor); d.Err != nil {
		t.Error(d.Err)
	}
}

func TestWaitingRoomIsBounded(t *testing.T) {
	m := Meeting{Settings: map[string]Setting{WaitingRoom: {Value: 1}}, Visitors: map[string]Visitor{}}
	for i := range maxWaiting {
		m.Visitors[strconv.Itoa(i)] = Visitor{Status: waiting}
	}
	for now, want := range map[int64]error{listedFor: ErrWaitingRoomFull, listedFor + 1: ErrWaiting} {
		if d := m.Enter(Arrival{Peer: "a"}, nil, now); !errors.Is(d.Err, want) {
			t.Errorf("at %d: %v, want %v", now, d.Err, want)
		}
	}
	later := rememberedFor + 1
	if m, _ = m.Merge(m.Enter(Arrival{Peer: "a"}, nil, later).Change, later); len(m.Visitors) != 1 {
		t.Errorf("%d visitors are remembered", len(m.Visitors))
	}
}

// State files have this text, so it must never change.
func TestStoredMeetingOpens(t *testing.T) {
	const stored = `{"Settings":{"locked":{"At":1,"Value":1},"waitingRoom":{"At":1,"Value":1}},"Visitors":{
		"a":{"Status":"admitted","At":2,"Seen":2},"b":{"Status":"denied","At":2,"Seen":2},
		"c":{"Status":"waiting","At":2,"Seen":2,"Name":"Cleo"},"d":{"Status":"entered","At":2,"Seen":2}}}`
	var m Meeting
	if err := json.Unmarshal([]byte(stored), &m); err != nil || m.Visitors["c"].Name != "Cleo" {
		t.Fatal(m, err)
	}
	for peer, want := range map[string]error{"a": nil, "b": ErrDenied, "c": ErrWaiting, "d": ErrLocked} {
		if d := m.Enter(Arrival{Peer: peer}, nil, 3); !errors.Is(d.Err, want) {
			t.Errorf("%s: %v, want %v", peer, d.Err, want)
		}
	}
}

func TestExceptTakesIDsAndIdentities(t *testing.T) {
	peers := []Attendee{{ID: "a", Identity: "ana"}, {ID: "b", Identity: "ben"}, {ID: "c"}}
	if plan, _ := (Meeting{}).Plan(Command{Tool: MuteAll, Except: []string{"ana", "b", ""}}, peers, 1); !slices.Equal(plan.Audio, []string{"c"}) {
		t.Errorf("muted: %v", plan.Audio)
	}
}
