package admit

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// meetingWith has the settings on since the time 10, and one visitor of each status, with that status as its id.
func meetingWith(settings string) Meeting {
	m := Meeting{Settings: map[string]Setting{}, Visitors: map[string]Visitor{}}
	for name := range strings.FieldsSeq(settings) {
		m.Settings[name] = Setting{At: 10, Value: 1}
	}
	for _, status := range []Status{admitted, denied, entered, waiting} {
		m.Visitors[string(status)] = Visitor{Status: status, At: 10, Seen: 10}
	}
	return m
}

func TestWhoEnters(t *testing.T) {
	exempt, hosted, unhosted := Entry{Exempt: true}, Absence{Overtaken: true, HadHost: true}, Absence{Overtaken: true}
	for _, c := range []struct {
		settings string
		arrival  Arrival
		err      error
		marks    []string
		status   Status // that the decision writes
	}{
		{"", Arrival{Peer: "new"}, nil, nil, ""},
		{Locked, Arrival{Peer: "new"}, ErrLocked, nil, ""},
		{Locked, Arrival{Peer: "new", ByBackend: true}, ErrLocked, nil, ""},
		{Locked, Arrival{Peer: "new", Entry: exempt}, nil, nil, ""},
		{Locked, Arrival{Peer: "waiting"}, ErrLocked, nil, ""},
		{Locked, Arrival{Peer: "entered"}, ErrLocked, nil, ""},
		{Locked, Arrival{Peer: "admitted"}, nil, nil, entered},
		{WaitingRoom, Arrival{Peer: "new"}, ErrWaiting, nil, waiting},
		{WaitingRoom, Arrival{Peer: "waiting"}, ErrWaiting, nil, ""},
		{WaitingRoom, Arrival{Peer: "entered"}, ErrWaiting, nil, waiting},
		{WaitingRoom, Arrival{Peer: "denied"}, ErrDenied, nil, ""},
		{WaitingRoom, Arrival{Peer: "new", ByBackend: true}, nil, []string{"waits"}, ""},
		{WaitingRoom, Arrival{Peer: "new", Entry: exempt}, nil, nil, ""},
		{Locked, Arrival{Peer: "new", Standing: Valid}, nil, nil, ""},
		{Locked, Arrival{Peer: "new", Standing: Lapsed}, nil, nil, ""},
		{Locked, Arrival{Peer: "new", Standing: Lapsed, Absence: Absence{HadHost: true}}, nil, nil, ""},
		{Locked, Arrival{Peer: "new", Standing: Lapsed, Absence: hosted}, ErrWaiting, nil, waiting},
		{Locked, Arrival{Peer: "new", Standing: Lapsed, Absence: unhosted}, ErrLocked, nil, ""},
		{Locked + " " + WaitingRoom, Arrival{Peer: "new", Standing: Lapsed, Absence: unhosted}, ErrLocked, nil, ""},
		{Locked + " " + WaitingRoom, Arrival{Peer: "waiting", Standing: Lapsed, Absence: unhosted}, ErrWaiting, nil, ""},
		{WaitingRoom, Arrival{Peer: "new", Standing: Lapsed, Absence: unhosted}, ErrWaiting, nil, waiting},
		{JoinMuted, Arrival{Peer: "new", Standing: Lapsed, Absence: hosted}, nil, nil, ""},
		{Locked, Arrival{Peer: "waiting", Standing: Lapsed}, nil, nil, entered},
		{Locked, Arrival{Peer: "denied", Standing: Lapsed}, ErrDenied, nil, ""},
		{JoinMuted, Arrival{Peer: "new", Standing: Valid}, nil, nil, ""},
		{JoinMuted, Arrival{Peer: "new"}, nil, []string{"muted"}, ""},
		{JoinMuted, Arrival{Peer: "new", Entry: exempt}, nil, nil, ""},
		{JoinMuted, Arrival{Peer: "new", Hidden: true}, nil, nil, ""},
	} {
		d := meetingWith(c.settings).Enter(c.arrival, nil, 20)
		if !errors.Is(d.Err, c.err) || d.Waits != slices.Contains(c.marks, "waits") || d.Muted != slices.Contains(c.marks, "muted") || d.Change.Visitors[c.arrival.Peer].Status != c.status || d.Deferred {
			t.Errorf("%s, %+v: %+v", c.settings, c.arrival, d)
		}
	}
	for standing, want := range map[Standing]bool{NoPass: true, Valid: false} {
		if d := (Meeting{}).Enter(Arrival{JoinsMuted: true, Standing: standing}, nil, 20); d.Muted != want {
			t.Errorf("a guest who asks to join muted, with the pass %q: %+v", standing, d)
		}
	}
	if d := meetingWith(WaitingRoom).Enter(Arrival{Peer: "new", Step: Announce}, nil, 20); !reflect.DeepEqual(d, Decision{Deferred: true}) {
		t.Errorf("a guest that has not connected yet: %+v", d)
	}
}

func TestAdmissionExpires(t *testing.T) {
	for now, want := range map[int64]error{10 + rememberedFor: nil, 11 + rememberedFor: ErrLocked} {
		if d := meetingWith(Locked).Enter(Arrival{Peer: "admitted"}, nil, now); !errors.Is(d.Err, want) {
			t.Errorf("at %d: %v, want %v", now, d.Err, want)
		}
	}
	if meetingWith(Locked).Knows("entered", 20) {
		t.Error("an admission is not used up")
	}
}

func TestDeniedVisitorsAreBounded(t *testing.T) {
	m := meetingWith(WaitingRoom)
	for i := 0; len(m.Visitors) < maxVisitors; i++ {
		m.Visitors[strconv.Itoa(i)] = Visitor{Status: denied}
	}
	if d := m.Enter(Arrival{Peer: "new"}, nil, 20); !errors.Is(d.Err, ErrWaitingRoomFull) {
		t.Error(d.Err)
	}
}

func TestLatestDecisionWins(t *testing.T) {
	m := meetingWith(Locked)
	stale := Meeting{Settings: map[string]Setting{Locked: {At: 9}}, Visitors: map[string]Visitor{"denied": {Status: admitted, At: 10, Seen: 10}}}
	if _, fresh := m.Merge(stale, 20); !fresh.IsZero() {
		t.Errorf("an older unlock, or an admission from the moment of a denial, is new: %+v", fresh)
	}
	for _, c := range []Command{{Tool: Configure, Settings: map[string]int{Locked: 0}}, {Tool: Admit, Target: "denied"}} {
		plan, _ := m.Plan(c, nil, 5) // the clock has gone back
		m, _ = m.Merge(plan.Change, 5)
	}
	if m.On(Locked) || m.Visitors["denied"].Status != admitted {
		t.Errorf("%+v", m)
	}
}

func TestPlaces(t *testing.T) {
	type result struct {
		verdict  Verdict
		replaced string
	}
	var free Places[string]
	free.Yield("keyed", false, true)
	free.Yield("signed", false, false)
	free.Yield("guest", true, false)
	full := free
	full.Full = true
	for name, c := range map[string]struct {
		places     Places[string]
		step       Step
		guest      bool
		maxWaiting int
		want       result
	}{
		"no peer yields":             {Places[string]{Full: true}, Connect, true, 9, result{verdict: Refuse}},
		"a stream key yields last":   {full, Connect, true, 9, result{Replace, "signed"}},
		"a link takes no place":      {full, Announce, true, 9, result{verdict: Defer}},
		"a link among many":          {free, Announce, true, 1, result{verdict: Defer}},
		"a guest of an older node":   {free, "", true, 1, result{Replace, "guest"}},
		"guests limit no other peer": {free, "", false, 1, result{verdict: Add}},
	} {
		if verdict, replaced := c.places.Decide(c.step, c.guest, c.maxWaiting); (result{verdict, replaced}) != c.want {
			t.Errorf("%s: %d %q, want %+v", name, verdict, replaced, c.want)
		}
	}
}

func TestVisitorWhoRetriesStaysListed(t *testing.T) {
	m, _ := meetingWith(WaitingRoom).Merge(meetingWith(WaitingRoom).Enter(Arrival{Peer: "waiting"}, nil, listedFor).Change, listedFor)
	if got := m.Waiting(2 * listedFor); !slices.Equal(got, []string{"waiting"}) {
		t.Errorf("%v", got)
	}
}
