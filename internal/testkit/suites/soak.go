package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"time"
)

// soak is a run of make soak, which continues the earlier runs in its journal.
type soak struct {
	runner
	file   string        // of the journal
	commit string        // see revision
	limit  time.Duration // 0: none
}

// resume runs the tests that have not passed on the commit, until the limit or the end of ctx, and
// returns the exit code. Reaching the limit is no failure.
func (s soak) resume(ctx context.Context, names []string) int {
	code, err := s.withJournal(ctx, names)
	if err != nil {
		fmt.Fprintln(s.out, "suites:", err)
		return 2
	}
	if ctx.Err() != nil {
		fmt.Fprintln(s.out, "The run was interrupted. The results of finished tests are kept.")
		return 1
	}
	return code
}

func (s soak) withJournal(ctx context.Context, names []string) (code int, err error) {
	began := time.Now()
	if s.limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.limit)
		defer cancel()
	}
	journal, err := openJournal(s.file, s.out)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, journal.close()) }()
	scratch, err := os.MkdirTemp("", "fjord-suites-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(scratch)
	total := &report{out: s.out}
	jobs, err := s.plan(names, scratch, total)
	if err != nil {
		return 0, err
	}
	s.stop = ctx.Done()
	left := newQueue(jobs, journal, s.commit).left()
	for first := true; len(left) > 0 && ctx.Err() == nil && journal.err == nil; first = false {
		batch := left.next(remaining(ctx))
		if batch == nil && first {
			// The estimates may be too high, and a run must not end without an attempt.
			batch, left = left[:1], left[1:]
		} else if batch == nil {
			break
		}
		fmt.Fprintf(s.out, "== %s: %s, and %d more in the queue\n", batch[0].job.name, count(len(batch)), len(left))
		total.add(s.runBatch(batch, journal))
	}
	total.times = append(total.times, "all "+time.Since(began).Round(time.Second).String())
	code = total.sum(s.strict)
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(s.suites)), func(name string) bool { return slices.Contains(names, name) })
	s.printStatus(newQueue(jobs, journal, s.commit), len(total.leftOut) > 0, others)
	return code, nil
}

func remaining(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return math.MaxInt64
}

// runBatch runs tests of one job, with reruns of their own, and records their results.
func (s soak) runBatch(batch queue, journal *journal) *report {
	chosen := map[test]bool{}
	for _, t := range batch {
		chosen[t.test] = true
	}
	j := *batch[0].job
	j.suite.lane = "" // its events would arrive only at its end
	j.choose(func(t test) bool { return chosen[t] }, s.mode)
	r := &report{out: s.out, recorder: newRecorder(journal, s.commit, &j)}
	if err := s.compile([]*job{&j}, r); err != nil {
		if !s.stopped() {
			r.problem("suites: " + err.Error())
		}
		return r
	}
	r.read(s.start(&j))
	s.settle(r)
	r.recorder.endRunning(stopped, func(soakTest) bool { return true })
	return r
}

// namedTests is the number of tests that the status names for each outcome.
const namedTests = 30

// printStatus says what a complete pass still needs. leftOut says that the list lacks some of the
// chosen suites, and others are those that were not chosen.
func (s soak) printStatus(all queue, leftOut bool, others []string) {
	fmt.Fprintf(s.out, "\nsoak on %s, not counting subtests, with the results in %s:\n", s.commit, s.file)
	left := all.left()
	for rest := all; len(rest) > 0; {
		j, total := rest[0].job, len(rest[0].job.selected())
		if own := rest[:total].left(); len(own) > 0 {
			fmt.Fprintf(s.out, "  %s: %d of %d left%s\n", j.name, len(own), total, own.estimate())
		}
		rest = rest[total:]
	}
	for _, o := range []outcome{flaked, stopped, skipped, failed} {
		tests := slices.DeleteFunc(slices.Clone(all), func(t queued) bool { return t.current != o })
		for _, t := range tests[:min(len(tests), namedTests)] {
			fmt.Fprintf(s.out, "  %s: %s (%s, %s)\n", o, t.test.name, t.job.name, t.test.folder)
		}
		if len(tests) > namedTests {
			fmt.Fprintf(s.out, "  %s: %d more\n", o, len(tests)-namedTests)
		}
	}
	switch {
	case len(left) > 0:
		fmt.Fprintf(s.out, "%d of %s left%s. Run make soak again to continue.\n", len(left), count(len(all)), left.estimate())
	case leftOut:
		fmt.Fprintf(s.out, "%s passed, but the pass is incomplete without those listed as not run.\n", count(len(all)))
	case len(others) > 0:
		fmt.Fprintf(s.out, "%s of the chosen suites passed. A complete pass also needs: %s\n", count(len(all)), strings.Join(others, " "))
	default:
		fmt.Fprintf(s.out, "The pass is complete: %s of %d suites.\n", count(len(all)), countJobs(all))
	}
}

// estimate describes the time that the tests need one after another, and how many have never passed.
func (q queue) estimate() string {
	var needs time.Duration
	never := 0
	for _, t := range q {
		if t.lastPass.IsZero() {
			never++
		} else {
			needs += t.needs
		}
	}
	switch never {
	case 0:
		return fmt.Sprintf(" (about %s)", needs.Round(time.Second))
	case len(q):
		return " (never passed)"
	}
	return fmt.Sprintf(" (%d never passed, and about %s for the others)", never, needs.Round(time.Second))
}

func countJobs(q queue) int {
	return len(slices.CompactFunc(slices.Clone(q), func(a, b queued) bool { return a.job == b.job }))
}

func count(tests int) string {
	if tests == 1 {
		return "1 test"
	}
	return fmt.Sprintf("%d tests", tests)
}
