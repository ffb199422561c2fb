package admit

import (
	"reflect"
	"testing"
	"time"
)

func (m Meeting) after(c Command, now int64) Meeting {
	plan, _ := m.Plan(c, nil, now)
	m, _ = m.Merge(plan.Change, now)
	return m
}

func TestOnlyAVacantMeetingTimesOut(t *testing.T) {
	began := time.Unix(1e9, 0)
	muted := Meeting{}.after(Command{Tool: MuteAll, Lasting: true}, began.UnixMicro())
	unmuted := muted.after(Command{Tool: UnmuteAll}, began.UnixMicro())
	if d := muted.Enter(Arrival{Peer: "new"}, nil, began.UnixMicro()); !d.Muted || unmuted.MutedAll() {
		t.Errorf("a newcomer gets %+v, and unmute_all leaves %+v", d, unmuted)
	}

	for name, c := range map[string]struct {
		meeting Meeting
		vacancy Vacancy
		ends    bool
	}{
		"left":                 {Meeting{}, Vacancy{true, began.UnixMilli()}, true},
		"left a moment later":  {muted, Vacancy{true, began.UnixMilli() + 1}, false},
		"never begun":          {Meeting{}, Vacancy{Vacant: true}, false},
		"muted without anyone": {muted, Vacancy{Vacant: true}, true},
		"muted, and in use":    {muted, Vacancy{}, false},
		"unmuted again":        {unmuted, Vacancy{Vacant: true}, false},
	} {
		now := began.Add(VacantTime)
		shown := c.meeting.AsOf(c.vacancy, now)
		if (shown.LastEnd() != 0) != c.ends || !shown.TimeOut(c.vacancy, now).IsZero() {
			t.Errorf("%s: %+v", name, shown)
		}
	}
}

func TestTraceOfAWrongClock(t *testing.T) {
	now := time.Unix(1e9, 0)
	ahead := now.AddDate(1, 0, 0)
	wrong := Meeting{}.Leave(Meeting{}, LastPerson, ahead.UnixMilli(), ahead)
	right := Meeting{}.Leave(Meeting{}, LastPerson, now.UnixMilli(), now)
	for name, c := range map[string]struct {
		meeting  Meeting
		at, want time.Time
	}{
		"from the future":        {right, ahead, now},
		"a moment earlier":       {right, now.Add(-time.Second), now},
		"corrected by a new one": {wrong, now, now},
		"kept beside an old one": {wrong, now.Add(-time.Hour), ahead},
	} {
		m, _ := c.meeting.Merge(c.meeting.Leave(Meeting{}, LastPerson, c.at.UnixMilli(), now), now.UnixMicro())
		if got := time.UnixMilli(m.When(LastPerson)); !got.Equal(c.want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAdmissionOfAViewerLetsNoNewcomerIn(t *testing.T) {
	for _, isViewer := range []bool{false, true} {
		m := Meeting{Visitors: map[string]Visitor{"v": {Status: waiting, Viewer: isViewer}}}
		peers := []Attendee{{ID: "p", Waiting: true, Hidden: isViewer}}
		for _, c := range []Command{{Tool: Admit, Target: "v"}, {Tool: Admit, Target: "p"}, {Tool: AdmitAll}, {Tool: Deny, Target: "v"}} {
			if plan, _ := m.Plan(c, peers, 1); plan.LetsIn != (!isViewer && c.Tool != Deny) {
				t.Errorf("viewer %t, %+v: %+v", isViewer, c, plan)
			}
		}
	}
}

func TestSetupTurnsNothingOff(t *testing.T) {
	settings := map[string]int{Locked: 1, JoinMutedAbove: 3}
	m := Meeting{}.Apply(SetupOf(settings))
	m, _ = m.Merge(m.Apply(Setup{WaitingRoom: true}), 1)
	if !m.Has(Setup{Locked: true, WaitingRoom: true, JoinMutedAbove: 3}) || m.Has(Setup{JoinMuted: true}) || !reflect.DeepEqual(SetupOf(settings).Command().Settings, settings) {
		t.Errorf("%+v", m)
	}
}
