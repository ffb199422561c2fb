package main

import (
	"slices"
	"time"
)

// queued is a test of make soak, with its history.
type queued struct {
	job  *job
	test test
	history
}

// retry says whether the test has already failed or been skipped on the current commit.
func (q queued) retry() bool { return q.current == failed || q.current == skipped }

// queue is a list of tests.
type queue []queued

// newQueue lists all tests of the jobs.
func newQueue(jobs []*job, journal *journal, commit string) queue {
	var all queue
	for _, j := range jobs {
		for _, t := range j.selected() {
			all = append(all, queued{j, t, journal.history(j.soakTest(t), commit)})
		}
	}
	return all
}

// left returns the tests that have not passed on the current commit, in the order in which they run.
// Those that have not passed for longest are first, and among equals those that CI never runs.
// Retries are last, or failing tests would use up every run with a time limit.
func (q queue) left() queue {
	left := slices.DeleteFunc(slices.Clone(q), func(t queued) bool { return t.current.done() })
	slices.SortStableFunc(left, func(a, b queued) int {
		switch {
		case a.retry() != b.retry():
			return trueFirst(b.retry())
		case !a.lastPass.Equal(b.lastPass):
			return a.lastPass.Compare(b.lastPass)
		case a.test.soak != b.test.soak:
			return trueFirst(a.test.soak)
		}
		return 0
	})
	return left
}

func trueFirst(first bool) int {
	if first {
		return -1
	}
	return 1
}

// next removes and returns the tests to run together: the first test that is expected to end in the
// remaining time, and those of its job that follow it and also fit.
func (q *queue) next(remaining time.Duration) queue {
	from := slices.IndexFunc(*q, func(t queued) bool { return t.needs <= remaining })
	if from < 0 {
		return nil
	}
	first, to := (*q)[from], from
	for _, t := range (*q)[from:] {
		remaining -= t.needs
		// go test runs them in the order of the source, so tests of different priority get separate calls.
		if remaining < 0 || t.job != first.job || t.retry() != first.retry() || t.lastPass.IsZero() != first.lastPass.IsZero() {
			break
		}
		to++
	}
	batch := slices.Clone((*q)[from:to])
	*q = slices.Delete(*q, from, to)
	return batch
}
