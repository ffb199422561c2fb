package main

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// recorder turns the events of one job into entries of the journal. A nil recorder records nothing.
type recorder struct {
	journal *journal
	commit  string
	job     *job

	started  map[soakTest]time.Time // tests that have begun; zero while one waits in t.Parallel
	results  map[soakTest]outcome
	skipping map[soakTest]bool // tests with a skipped subtest
	took     durations
}

func newRecorder(journal *journal, commit string, j *job) *recorder {
	return &recorder{
		journal: journal, commit: commit, job: j,
		started: map[soakTest]time.Time{}, results: map[soakTest]outcome{}, skipping: map[soakTest]bool{}, took: durations{},
	}
}

// test takes an event of a test or subtest. excused says that correctedFile allows this failure.
func (r *recorder) test(e event, excused bool) {
	if r == nil || e.Test == "" {
		return
	}
	r.took.note(e)
	t := soakTest{r.job.name, r.job.folder(e.Package), e.topLevel().name}
	if e.Action == "skip" {
		r.skipping[t] = true
	}
	if strings.Contains(e.Test, "/") {
		return
	}
	switch {
	case e.Action == "run", e.Action == "cont":
		r.started[t] = time.Now()
	case e.Action == "pause":
		r.started[t] = time.Time{}
	case !e.isResult():
	case e.Action == "fail" && !excused:
		r.add(t, failed, r.took[e.topLevel()])
	case r.skipping[t]:
		r.add(t, skipped, r.took[e.topLevel()])
	default:
		r.add(t, passed, r.took[e.topLevel()])
	}
}

// endPackage takes the end of a package. broken says that it did not build, crashed, timed out or
// failed outside its tests.
func (r *recorder) endPackage(e event, broken bool) {
	if r == nil {
		return
	}
	folder := r.job.folder(e.Package)
	tests := slices.DeleteFunc(r.job.selected(), func(t test) bool { return t.folder != folder })
	if broken {
		r.endRunning(failed, func(t soakTest) bool { return t.Package == folder })
	}
	blamed := slices.ContainsFunc(tests, func(t test) bool { return r.results[r.job.soakTest(t)] == failed })
	for _, source := range tests {
		t := r.job.soakTest(source)
		switch {
		case broken && !blamed:
			// Any of them may be the cause, such as the one that leaked a goroutine.
			r.add(t, failed, r.took[testID{e.Package, t.Test}])
		case e.Action != "fail" && r.results[t] == "":
			r.add(t, absent, 0)
		}
	}
}

// passedRerun takes a failed test that passed when it was rerun.
func (r *recorder) passedRerun(f *failure) {
	if r != nil {
		r.add(soakTest{r.job.name, r.job.folder(f.pkg), f.name}, flaked, r.took[testID{f.pkg, f.name}])
	}
}

// endRunning gives an outcome to the matching tests that are running.
func (r *recorder) endRunning(o outcome, match func(soakTest) bool) {
	byName := func(a, b soakTest) int { return cmp.Compare(a.Test, b.Test) }
	for _, t := range slices.SortedFunc(maps.Keys(r.started), byName) {
		if since := r.started[t]; match(t) && !since.IsZero() {
			r.add(t, o, time.Since(since).Round(10*time.Millisecond).Seconds())
		}
	}
}

func (r *recorder) add(t soakTest, o outcome, seconds float64) {
	delete(r.started, t)
	r.results[t] = o
	r.journal.add(entry{soakTest: t, Commit: r.commit, Result: o, Seconds: seconds, Time: time.Now().UTC()})
}
