package telephony

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

type singleNode struct{ nodes.Cluster }

func (singleNode) Expected() []nodes.Member                             { return nil }
func (singleNode) Silent() []string                                     { return nil }
func (singleNode) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

type anyRooms struct{ Rooms }

func (anyRooms) Check(string, json.RawMessage) error { return nil }

func openAlone(t *testing.T) *Service {
	t.Helper()
	s, err := Open(Options{Rooms: anyRooms{}, Records: sharedrecord.Options{Nodes: singleNode{}}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// spelledNumbers have a spelling whose normalization allocates, so that allocations count it.
func spelledNumbers(first, count int) (numbers []string) {
	for i := range count {
		numbers = append(numbers, fmt.Sprintf("+1 (202) 555-%04d", first+i))
	}
	return numbers
}

func TestCallReadsOnlyItsTrunkAndRule(t *testing.T) {
	allocations := func(trunks int) float64 {
		s := openAlone(t)
		for i, number := range spelledNumbers(0, trunks) {
			trunk, err := s.PutTrunk(t.Context(), Trunk{Direction: Inbound, Numbers: []string{number}})
			if err != nil {
				t.Fatal(err)
			}
			rule := []Rule{{TrunkIDs: []string{trunk.ID}}, {Numbers: []string{number}}, {Callers: []string{number}}}[i%3]
			rule.Room = fmt.Sprint("room", i)
			_, err = s.AddRule(t.Context(), rule)
			if err != nil {
				t.Fatal(err)
			}
		}
		return testing.AllocsPerRun(20, func() {
			known := &sip.Invite{From: "7", To: []string{"12025550003"}}
			trunks := s.trunksFor(known)
			if rules := s.rulesOf(trunks[0], known); len(trunks) != 1 || len(rules) != 1 || rules[0].Room != "room3" {
				t.Fatalf("the call has the trunks %v and the rules %v", trunks, rules)
			}
			if _, status, _ := s.trunkOf(&sip.Invite{From: "7", To: []string{"999"}}); status != statusNotFound {
				t.Fatalf("an unknown number gets %d", status)
			}
		})
	}
	if few, many := allocations(10), allocations(200); many > 1.5*few {
		t.Errorf("two calls allocate %v times among 10 trunks and rules, and %v times among 200", few, many)
	}
}

func TestListsOfNumbersAreComparedInLinearTime(t *testing.T) {
	allocations := func(size int) float64 {
		a, b := spelledNumbers(0, size), spelledNumbers(size, size)
		return testing.AllocsPerRun(1, func() {
			if sharesNumber(a, b) {
				t.Fatal("the lists share no number")
			}
		})
	}
	if few, many := allocations(10), allocations(100); many > 30*few {
		t.Errorf("lists of 10 numbers take %v allocations, and lists of 100 take %v", few, many)
	}
}

func TestNormalNumberAgreesWithSIP(t *testing.T) {
	for text, want := range map[string]string{
		"+12025550111": "12025550111", "+1 (202) 555-0111": "12025550111", "+49 (0)30 1": "49301", "007": "007", "alice": "alice", "": "", "a b": "", "1a1": "1a1",
	} {
		if got := NormalNumber(text); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

// behind is a node that has received none of the changes of another.
type behind struct {
	singleNode
	other *Service
}

func (b behind) AskAll(ctx context.Context, request string, args []byte) []nodes.Reply {
	serve := b.other.rules.Serve
	if request == b.other.trunks.Request() {
		serve = b.other.trunks.Serve
	}
	body, err := serve(ctx, args)
	return []nodes.Reply{{Node: "other", Body: body, Err: err}}
}

func TestConflictWithARecordOfAnotherNode(t *testing.T) {
	other, ctx := openAlone(t), t.Context()
	s, err := Open(Options{Rooms: anyRooms{}, Records: sharedrecord.Options{Nodes: behind{other: other}}})
	if err != nil {
		t.Fatal(err)
	}
	var trunk Trunk
	var rule Rule
	for _, number := range []string{"1", "2", "3"} {
		if trunk, err = other.PutTrunk(ctx, Trunk{Direction: Inbound, Numbers: []string{number}}); err != nil {
			t.Fatal(err)
		}
		if rule, err = other.AddRule(ctx, Rule{Room: "r", Numbers: []string{number}}); err != nil {
			t.Fatal(err)
		}
	}
	refused := func(_ any, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), " the same ") {
			t.Errorf("the conflict gives %v", err)
		}
	}
	refused(s.PutTrunk(ctx, Trunk{Direction: Inbound, Numbers: []string{"1"}}))
	refused(s.AddRule(ctx, Rule{Room: "r", Numbers: []string{"1"}}))
	refused(s.PutTrunk(ctx, Trunk{ID: trunk.ID, Direction: Inbound, Numbers: []string{"2"}}))
	refused(s.UpdateRule(ctx, rule.ID, func(Rule) (Rule, error) { return Rule{Room: "r", Numbers: []string{"2"}}, nil }))
}

func TestSimultaneousUpdatesAreAllKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := openAlone(t), t.Context()
		trunk, err := s.PutTrunk(ctx, Trunk{Direction: Inbound, Numbers: []string{"1"}})
		if err != nil {
			t.Fatal(err)
		}
		rule, err := s.AddRule(ctx, Rule{Room: "r", Numbers: []string{"1"}})
		if err != nil {
			t.Fatal(err)
		}
		slowlyAdd := func(list []string, number string) []string {
			time.Sleep(time.Millisecond)
			return append([]string{number}, list...)
		}
		var requests sync.WaitGroup
		for _, number := range spelledNumbers(0, 10) {
			requests.Go(func() {
				_, err := s.UpdateTrunk(ctx, trunk.ID, Inbound, func(old Trunk) Trunk {
					old.Numbers = slowlyAdd(old.Numbers, number)
					return old
				})
				if err != nil {
					t.Error(err)
				}
			})
			requests.Go(func() {
				_, err := s.UpdateRule(ctx, rule.ID, func(old Rule) (Rule, error) {
					old.Numbers = slowlyAdd(old.Numbers, number)
					return old, nil
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		requests.Wait()
		if trunk, rule := s.Trunks(ctx)[0], s.Rules(ctx)[0]; len(trunk.Numbers) != 11 || len(rule.Numbers) != 11 {
			t.Errorf("of 11 numbers, the trunk has %d and the rule %d", len(trunk.Numbers), len(rule.Numbers))
		}
	})
}
