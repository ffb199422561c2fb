package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// past is a result of the test with a name, some days before the current run on the commit "new".
type past struct {
	name, commit string
	result       outcome
	daysAgo      int
	seconds      float64
}

// queueAfter returns what is left of the tests of one job. Those named Soak… have the directive.
func queueAfter(names string, results ...past) queue {
	j := &job{name: "unit", suite: suite{packages: []string{"."}}}
	for name := range strings.FieldsSeq(names) {
		j.tests = append(j.tests, test{name: name, folder: ".", soak: strings.HasPrefix(name, "Soak")})
	}
	j.choose(func(test) bool { return true }, mode{})
	written := &journal{entries: map[soakTest][]entry{}}
	for _, r := range results {
		t := soakTest{"unit", ".", r.name}
		written.entries[t] = append(written.entries[t], entry{t, r.commit, r.result, r.seconds, time.Date(2027, 1, 31-r.daysAgo, 0, 0, 0, 0, time.UTC)})
	}
	return newQueue([]*job{j}, written, "new").left()
}

// batches empties a queue, with the same remaining time for each batch.
func batches(q queue, remaining time.Duration) string {
	var list []string
	for batch := q.next(remaining); batch != nil; batch = q.next(remaining) {
		var names []string
		for _, t := range batch {
			names = append(names, t.test.name)
		}
		list = append(list, strings.Join(names, " "))
	}
	return strings.Join(list, " | ")
}

func TestSoakOrder(t *testing.T) {
	for name, c := range map[string]struct {
		left queue
		want string
	}{
		"the oldest pass is first, and none is older than never": {
			queueAfter("A B C D", past{"A", "old", passed, 1, 1}, past{"B", "old", flaked, 5, 1}, past{"C", "old", passed, 9, 1}, past{"C", "mid", passed, 2, 1}),
			"D | B C A",
		},
		"a later failure does not change the age": {
			queueAfter("A B", past{"A", "old", passed, 3, 1}, past{"B", "old", passed, 5, 1}, past{"B", "mid", failed, 1, 1}), "B A",
		},
		"a pass in a package that then failed does not count": {
			queueAfter("A B", past{"A", "old", passed, 3, 1}, past{"B", "mid", passed, 1, 1}, past{"B", "mid", failed, 1, 1}), "B | A",
		},
		"among equals, tests that CI never runs are first": {queueAfter("A SoakB C"), "SoakB A C"},
		"what passed on this commit does not run": {
			queueAfter("A B C D", past{"A", "new", passed, 0, 1}, past{"B", "new", flaked, 0, 1}, past{"C", "new", absent, 0, 0}), "D",
		},
		"what failed or was skipped on this commit is last": {
			queueAfter("A B C", past{"A", "new", failed, 0, 1}, past{"B", "new", skipped, 0, 1}, past{"C", "old", passed, 1, 1}), "C | A B",
		},
		"a batch fits in the remaining time": {
			queueAfter("A B C D", past{"A", "old", passed, 4, 61}, past{"B", "old", passed, 3, 40}, past{"C", "old", passed, 2, 30}, past{"D", "old", passed, 1, 30}),
			"B | C D",
		},
		"a stopped test needs twice the time that it had": {
			queueAfter("A B", past{"A", "new", stopped, 0, 31}, past{"B", "new", stopped, 0, 29}), "B",
		},
	} {
		if got := batches(c.left, time.Minute); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestJournalAfterAnIncompleteWrite(t *testing.T) {
	file := filepath.Join(t.TempDir(), "results.jsonl")
	if err := os.WriteFile(file, []byte("damaged\n"+`{"test":"A","commit":"c","result":"passed"}`+"\n"+`{"test":"B","comm`), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	j, err := openJournal(file, &out)
	if err != nil {
		t.Fatal(err)
	}
	contains(t, out.String(), "results.jsonl:1: ignoring a damaged line", "results.jsonl:3: removing an incomplete line")
	if _, err := openJournal(file, io.Discard); err == nil || !strings.Contains(err.Error(), "another make soak is running") {
		t.Errorf("a second run: %v", err)
	}
	j.add(entry{soakTest: soakTest{Test: "C"}, Commit: "c", Result: failed})
	if err := j.close(); err != nil {
		t.Fatal(err)
	}
	j, err = openJournal(file, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer j.close()
	for name, want := range map[string]outcome{"A": passed, "B": "", "C": failed} {
		if got := j.history(soakTest{Test: name}, "c").current; got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
