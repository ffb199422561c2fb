package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
)

// event is a line of go test -json (see go doc test2json).
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
	Elapsed float64 // seconds
}

// report collects what the suites say.
type report struct {
	out     io.Writer
	clock   *clock
	lines   []string // go test's line of each package
	causes  []string // what failed tests said last
	leftOut []string // suites that were not run, and why
	times   []string // how long each suite took

	passed, failed, skipped int
}

// readAll follows suites to their ends, one after the other.
func (r *report) readAll(suites []*running) {
	for _, s := range suites {
		r.clock.begin(s.suite, s.part)
		fmt.Fprintf(r.out, "== [%d/%d] %s: %s (%s)\n", r.clock.begun, r.clock.of, s.name, s.suite.what, r.clock)
		r.read(s)
		r.clock.end()
		r.times = append(r.times, s.times())
	}
}

// progressEvery is the time between two lines that say what a suite is doing.
const progressEvery = 15 * time.Second

// read follows a suite to its end. Output of tests is kept back and shown for
// those that fail; lines of packages are shown at once and again in the sum.
func (r *report) read(s *running) {
	if s.err != nil {
		r.problem(fmt.Sprintf("suite %s: %v", s.name, s.err))
		return
	}
	before := r.failed
	outputs := map[string][]string{} // package and test → its output so far
	failedIn := map[string]bool{}    // packages with a failed test
	var doing doing
	news := time.NewTicker(progressEvery)
	defer news.Stop()
	for events := s.events(); events != nil; {
		select {
		case e, more := <-events:
			if !more {
				events = nil
				break
			}
			doing.note(e)
			r.handle(e, outputs, failedIn)
		case <-news.C:
			fmt.Fprintf(r.out, "   … %s: %s; %d tests passed, %s\n", s.name, doing, r.passed, r.clock)
		}
	}
	if err := s.wait(); err != nil && r.failed == before {
		r.problem(fmt.Sprintf("suite %s: go test: %v", s.name, err))
	}
	_ = s.json.Close()
}

// doing is the tests that run now, the oldest first.
type doing []string

func (d *doing) note(e event) {
	if e.Test == "" || strings.Contains(e.Test, "/") {
		return
	}
	switch e.Action {
	case "run":
		*d = append(*d, e.Test)
	case "pass", "fail", "skip":
		if i := slices.Index(*d, e.Test); i >= 0 {
			*d = slices.Delete(*d, i, i+1)
		}
	}
}

func (d doing) String() string {
	switch len(d) {
	case 0:
		return "building"
	case 1:
		return d[0]
	}
	return fmt.Sprintf("%s and %d more", d[0], len(d)-1)
}

func (r *report) handle(e event, outputs map[string][]string, failedIn map[string]bool) {
	key := e.Package + " " + e.Test
	switch e.Action {
	case "output":
		r.output(e, key, outputs)
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "pass", "fail", "skip":
		if e.Test != "" {
			r.test(e, outputs[key])
			failedIn[e.Package] = failedIn[e.Package] || e.Action == "fail"
			delete(outputs, key)
		} else if e.Action == "fail" {
			r.unfinished(key, outputs)
			if !failedIn[e.Package] {
				r.failed++ // did not build, or ended outside a test
				fmt.Fprint(r.out, strings.Join(outputs[key], ""))
			}
		}
	}
}

// unfinished shows the tests of a package that have no result. After a timeout, the goroutine
// dump is in their output.
func (r *report) unfinished(pkg string, outputs map[string][]string) {
	for _, key := range slices.Sorted(maps.Keys(outputs)) {
		if test, ok := strings.CutPrefix(key, pkg); ok && test != "" {
			fmt.Fprint(r.out, strings.Join(outputs[key], ""))
			r.causes = append(r.causes, test+": did not finish\n")
			delete(outputs, key)
		}
	}
}

// output shows the line that go test prints for a package and keeps the rest.
func (r *report) output(e event, key string, outputs map[string][]string) {
	if e.Test == "" && (strings.HasPrefix(e.Output, "ok ") || strings.HasPrefix(e.Output, "FAIL\t")) {
		fmt.Fprint(r.out, e.Output)
		r.lines = append(r.lines, e.Output)
		return
	}
	if !strings.HasPrefix(e.Output, "=== ") { // RUN, PAUSE, CONT, NAME: the key says whose it is
		outputs[key] = append(outputs[key], e.Output)
	}
}

// slowTest is the time in seconds from which a passed test is worth a line of progress.
const slowTest = 1.0

func (r *report) test(e event, output []string) {
	switch e.Action {
	case "pass":
		r.passed++
		if e.Elapsed >= slowTest && !strings.Contains(e.Test, "/") {
			fmt.Fprintf(r.out, "--- PASS: %s (%.1fs)\n", e.Test, e.Elapsed)
		}
	case "fail":
		r.failed++
		fmt.Fprint(r.out, strings.Join(output, ""))
		for _, line := range lastMessages(output) {
			r.causes = append(r.causes, fmt.Sprintf("%s: %.300s\n", e.Test, line))
		}
	case "skip":
		r.skipped++
		fmt.Fprint(r.out, strings.Join(output, ""))
	}
}

// testMessage matches the first line of a t.Log or t.Error, unless it heads a dump ("---- output of").
var testMessage = regexp.MustCompile(`^\s+\w+\.go:\d+: [^-]`)

// finishedWait matches what testkit.Within logs after a success. Many may follow a t.Error.
var finishedWait = regexp.MustCompile(`: after \S+ \(expected within `)

// lastMessages are repeated in the sum: in a test's output, the logs of its processes bury them.
func lastMessages(output []string) []string {
	var lines []string
	for _, line := range output {
		if testMessage.MatchString(line) && !finishedWait.MatchString(line) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines[max(0, len(lines)-6):]
}

func (r *report) problem(text string) {
	r.failed++
	fmt.Fprintln(r.out, text)
}

// addTo appends the counts to a file, for who sums up several runs.
func (r *report) addTo(file string) error {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, r.passed, r.failed, r.skipped)
	return errors.Join(err, f.Close())
}

// sum prints the end of the report and returns the exit code. strict makes
// failures of skipped tests and of suites that were left out.
func (r *report) sum(strict bool) int {
	fmt.Fprintln(r.out)
	for _, line := range slices.Concat(r.lines, r.causes) {
		fmt.Fprint(r.out, line)
	}
	for _, suite := range r.leftOut {
		fmt.Fprintf(r.out, "not run: %s\n", suite)
	}
	if len(r.times) > 0 {
		fmt.Fprintf(r.out, "time: %s\n", strings.Join(r.times, ", "))
	}
	bad := r.failed > 0
	if strict && r.skipped+len(r.leftOut) > 0 {
		bad = true
		fmt.Fprintln(r.out, "CI: nothing may be skipped or left out")
	}
	fmt.Fprintf(r.out, "%d passed, %d failed", r.passed, r.failed)
	if r.skipped > 0 {
		fmt.Fprintf(r.out, ", %d skipped", r.skipped)
	}
	fmt.Fprintln(r.out)
	if bad {
		return 1
	}
	return 0
}
