// Command suites runs the project's test suites and sums them up: the lines
// of each, then go test's line of every package, what was not run and why,
// and last "N passed, N failed". It is what make test, make verify and CI use.
//
//	go run ./internal/testkit/suites [-quick | -rest] unit interop e2e …
//
// With -quick each suite runs its short pass only, with -rest what that leaves
// out: together they run every test once. While a suite runs, a line now and
// then says what it is doing and about how long all of them still need.
//
// Suites that mostly wait run beside the ones named after them, up to the first that
// judges media in real time. With FJORD_SOAK=1 the tests run in their long forms.
//
// The exit code is 1 when a test failed, or when CI=true and anything was
// skipped or left out. With FJORD_TOTAL=FILE the counts are appended to FILE, too:
// passed, failed, skipped.
package main

import (
	"flag"
	"fmt"
	"os"
	"time"
)

func main() {
	quick := flag.Bool("quick", false, "run the short pass of each suite")
	rest := flag.Bool("rest", false, "run what the short passes leave out")
	flag.Parse()
	p := whole
	switch {
	case *quick && *rest:
		fmt.Fprintln(os.Stderr, "suites: -quick and -rest exclude each other")
		os.Exit(2)
	case *quick:
		p = quickPass
	case *rest:
		p = restOf
	}
	os.Exit(runAll(flag.Args(), p))
}

func runAll(names []string, p part) int {
	for _, name := range names {
		if _, ok := suites[name]; !ok {
			fmt.Fprintf(os.Stderr, "suites: there is no suite %q\n", name)
			return 2
		}
	}
	r := &report{out: os.Stdout, clock: newClock(names, p)}
	began := time.Now()
	var beside []*running
	for _, name := range names {
		s := suites[name]
		if s.rootOnly != "" && os.Geteuid() != 0 {
			r.leftOut = append(r.leftOut, fmt.Sprintf("%s of %s (makes network namespaces; needs root)", s.rootOnly, name))
		}
		if s.alone && p != quickPass {
			r.readAll(beside)
			beside = nil
		}
		switch {
		case s.root && os.Geteuid() != 0:
			r.leftOut = append(r.leftOut, fmt.Sprintf("%s (%s; needs root)", name, s.what))
		case s.waits():
			beside = append(beside, start(name, s, p))
		default:
			r.readAll([]*running{start(name, s, p)})
		}
	}
	r.readAll(beside)
	r.times = append(r.times, "all "+time.Since(began).Round(time.Second).String())
	if file := os.Getenv("FJORD_TOTAL"); file != "" {
		if err := r.addTo(file); err != nil {
			fmt.Fprintln(os.Stderr, "suites:", err)
			return 1
		}
	}
	return r.sum(inCI())
}
