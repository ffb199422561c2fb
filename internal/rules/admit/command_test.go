package admit

import (
	"reflect"
	"testing"
)

func configure(name string, value int) Command {
	return Command{Tool: Configure, Settings: map[string]int{name: value}}
}

func TestWhichCommandsANodeAccepts(t *testing.T) {
	for _, c := range []struct {
		command Command
		valid   bool
	}{
		{configure(Locked, 1), true},
		{configure(Locked, 0), true},
		{configure(Locked, -1), false},
		{configure("future", 0), false},
		{Command{Tool: "future"}, false},
		{Command{Tool: MuteAll}, true},
		{Command{Tool: Promote}, true},
		{Command{Tool: LowerHand}, true},
		{Command{Tool: Deny}, true},
	} {
		if c.command.Valid() != c.valid {
			t.Errorf("want %+v", c)
		}
	}
}

func TestCommandsAffectOnlyTheirTargets(t *testing.T) {
	type statuses = map[string]Status
	peers := []Attendee{{ID: "in"}, {ID: "held", Identity: "eve", Waiting: true}, {ID: "viewer", Hidden: true}, {ID: "agent", Agent: true}}
	all := Plan{Admit: []string{"held"}, LetsIn: true}
	for _, c := range []struct {
		command  Command
		want     *Plan // without its Change; nil: the target is not found
		visitors statuses
	}{
		{configure(WaitingRoom, 1), &Plan{}, statuses{}},
		{configure(Locked, 0), &Plan{}, statuses{}},
		{configure(WaitingRoom, 0), &all, statuses{"waiting": admitted}},
		{Command{Tool: AdmitAll}, &all, statuses{"waiting": admitted}},
		{Command{Tool: Admit, Target: "eve"}, &all, statuses{}},
		{Command{Tool: Admit, Target: "unknown"}, nil, nil},
		{Command{Tool: Deny, Target: "waiting"}, &Plan{}, statuses{"waiting": denied}},
		{Command{Tool: Deny, Target: "held"}, &Plan{Remove: "held"}, statuses{VisitorID("its next peer", "eve"): denied}},
		{Command{Tool: Deny, Target: "in"}, nil, nil},
		{Command{Tool: Admit, Target: "entered"}, &Plan{}, statuses{}},
		{Command{Tool: Deny, Target: "entered"}, nil, nil},
		{Command{Tool: Admit, Target: "viewer"}, &Plan{}, statuses{}},
		{Command{Tool: LowerHand, Target: "held"}, &Plan{LowerHand: "held"}, statuses{}},
		{Command{Tool: MuteAll}, &Plan{Audio: []string{"in", "held"}}, statuses{}},
		{Command{Tool: Promote, Target: "viewer"}, &Plan{Promote: "viewer"}, statuses{}},
		{Command{Tool: Promote, Target: "in"}, &Plan{}, statuses{}},
		{Command{Tool: Promote, Target: "waiting"}, nil, nil},
	} {
		plan, found := meetingWith(WaitingRoom).Plan(c.command, peers, 20)
		visitors := statuses{}
		for id, v := range plan.Change.Visitors {
			visitors[id] = v.Status
		}
		plan.Change = Meeting{}
		if found != (c.want != nil) || found && (!reflect.DeepEqual(plan, *c.want) || !reflect.DeepEqual(visitors, c.visitors)) {
			t.Errorf("%+v: found: %t, %+v, %v", c.command, found, plan, visitors)
		}
	}
}

func TestMuteNeedsAKnownSource(t *testing.T) {
	for _, tool := range []Tool{Mute, Unmute} {
		if !(Command{Tool: tool, Source: "camera"}).Valid() || (Command{Tool: tool, Source: "mic"}).Valid() {
			t.Errorf("%s does not check its source", tool)
		}
	}
}

func TestWithdrawalKeepsAHostsDecision(t *testing.T) {
	const now = 10 * second
	id := VisitorID("", "ana")
	for status, stays := range map[Status]bool{waiting: false, admitted: true, denied: true} {
		m := changeOf(id, Visitor{Status: status, At: now - 1, Seen: now, Identity: "ana"})
		plan, _ := m.Plan(Command{Tool: Withdraw, Target: "ana"}, nil, now)

		if m, _ = m.Merge(plan.Change, now); m.Knows(id, now) != stays {
			t.Errorf("a visitor that was %s is now %+v", status, m.Visitors[id])
		}
	}
}
