package main

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestExceededBudgetIsReportedAndIsNoFailure(t *testing.T) {
	report := func(took, budget time.Duration) string {
		s := &running{job: &job{name: "unit", budget: budget}, events: make(chan event, 20), took: took}
		for i := range 11 {
			s.events <- event{Action: "pass", Package: "example.com/p", Test: fmt.Sprint("Test", i), Elapsed: float64(i) / 20}
		}
		s.events <- event{Action: "pass", Package: "example.com/q", Test: "TestParallel/sub", Elapsed: 30}
		s.events <- event{Action: "pass", Package: "example.com/q", Test: "TestParallel"}
		close(s.events)
		var out strings.Builder
		r := &report{out: &out}
		r.read(s)
		if code := r.sum(true); code != 0 {
			t.Errorf("exit code %d:\n%s", code, &out)
		}
		return out.String()
	}
	out := report(61*time.Second, time.Minute)
	contains(t, out, "OVER BUDGET: unit took 1m1s, and its budget is 1m0s\n    30.0s  TestParallel (q)\n     0.5s  Test10 (p)\n", "  Test2 (p)\ntime:")
	for _, out := range []string{report(time.Minute, time.Minute), report(time.Hour, 0)} {
		if strings.Contains(out, "BUDGET") || strings.Contains(out, "Test10") {
			t.Errorf("a report within the budget:\n%s", out)
		}
	}
}

// budgetOf is the time that the runner needs for suites if each takes its budget.
func budgetOf(t *testing.T, names []string, m mode) time.Duration {
	var jobs []*job
	for _, name := range names {
		s := suites[name]
		jobs = append(jobs, &job{name: name, suite: s, budget: s.budget.of(m)})
	}
	var now, end, endOfAll time.Duration
	lanes := map[string]time.Duration{}
	for _, j := range inOrder(jobs, m) {
		if j.budget == 0 {
			t.Errorf("%s has no budget in %+v", j.name, m)
		}
		if j.suite.last(m) {
			now = max(now, end)
		}
		own := now + j.budget
		if j.suite.inLane(m) {
			own = max(now, lanes[j.suite.lane]) + j.budget
			lanes[j.suite.lane] = own
		} else {
			now = own
		}
		if endOfAll = max(endOfAll, own); !j.suite.lowPriority(m) && !j.suite.last(m) {
			end = max(end, own)
		}
	}
	return endOfAll
}

func TestBudgetsAddUp(t *testing.T) {
	const (
		building = 20 * time.Second // make test builds the server, and compiles the real-time suites
		others   = time.Minute      // .ci/run also checks the dependencies, compiles, and runs linters
	)
	test := building + budgetOf(t, inMakefile(t, makeTest), mode{part: quickPass, root: true})
	all := others + test + budgetOf(t, inMakefile(t, makeVerify), mode{part: restOf, root: true})
	t.Logf("make test %s, .ci/run %s", test, all)
	if test > 5*time.Minute || all > 45*time.Minute {
		t.Error("the budgets allow more than 5 minutes for make test, or more than 45 for .ci/run")
	}
}
