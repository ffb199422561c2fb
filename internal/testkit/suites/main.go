// Command suites runs the project's test suites and sums them up: the lines
// of each, then go test's line of every package, what was not run and why,
// and last "N passed, N failed". It is what make test, make verify and CI use.
//
//	go run ./internal/testkit/suites [-quick | -rest] unit interop e2e …
//
// With -quick each suite runs its short pass only, with -rest what that leaves
// out: together they run every test once. While a suite runs, a line now and
// then says what it is doing.
//
// A suite in a lane runs beside the ones named after it, and each lane runs one suite at a time.
// A suite that judges media in real time waits for all earlier ones, except the simulated
// clusters, which run at the lowest priority.
//
// With FJORD_SOAK=1 the tests run in their long forms, and those
// with the directive fjord:soak run too.
//
// A failed real-time test is rerun once, alone, after the suites. If it passes then, it is
// reported as FLAKY. A third failed test gets no rerun, and neither does a panic, a data race or a
// timeout of the package.
//
// A suite that exceeds its time budget is reported with its slowest tests, and does not fail.
//
// With -resume, which is make soak, the long forms run one suite at a time, and each result is kept
// below FJORD_CACHE. Only tests that have not passed on this commit run, until the time of -limit.
//
// The suite previous runs the tests of the previous release, or of FJORD_COMPAT_OLD, against
// FJORD_BIN. FJORD_COMPAT_TESTS chooses among them, with names divided by |.
//
// The exit code is 1 when a test failed, or when CI=true and anything was
// skipped or left out. With FJORD_TOTAL=FILE the counts are appended to FILE, too:
// passed, failed, skipped. Runs that share the file also share the two reruns.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

func main() {
	quick := flag.Bool("quick", false, "run the short pass of each suite")
	rest := flag.Bool("rest", false, "run what the short passes leave out")
	resume := flag.Bool("resume", false, "run the long forms that have not passed on this commit, and keep their results")
	limitText := flag.String("limit", "0", "with -resume, stop after this time, such as 2h or 90m")
	flag.Parse()
	limit, err := parseLimit(*limitText)
	p := whole
	switch {
	case *quick && *rest, *resume && (*quick || *rest):
		fmt.Fprintln(os.Stderr, "suites: -quick, -rest and -resume exclude each other")
		os.Exit(2)
	case err != nil:
		fmt.Fprintln(os.Stderr, "suites:", err)
		os.Exit(2)
	case limit > 0 && !*resume:
		fmt.Fprintln(os.Stderr, "suites: -limit needs -resume")
		os.Exit(2)
	case *quick:
		p = quickPass
	case *rest:
		p = restOf
	}
	dir, err := os.Getwd()
	if err != nil {
		fmt.Fprintln(os.Stderr, "suites:", err)
		os.Exit(1)
	}
	cache, err := testkit.CacheFolder()
	if err != nil {
		fmt.Fprintln(os.Stderr, "suites:", err)
		os.Exit(1)
	}
	chosen := os.Getenv("FJORD_COMPAT_OLD")
	r := runner{
		dir: dir, suites: suites, out: os.Stdout, total: os.Getenv("FJORD_TOTAL"), strict: inCI(),
		mode:     mode{part: p, soak: *resume || os.Getenv("FJORD_SOAK") == "1", root: os.Geteuid() == 0, linkCache: filepath.Join(cache, "linked")},
		previous: previous{commit: cmp.Or(chosen, testkit.Releases()[0]), chosen: chosen != "", tests: os.Getenv("FJORD_COMPAT_TESTS"), cache: cache},
	}
	if *resume {
		os.Exit(resumeSoak(r, filepath.Join(cache, "soak", "results.jsonl"), limit, flag.Args()))
	}
	os.Exit(r.run(flag.Args()))
}

// parseLimit returns 0 for no limit.
func parseLimit(text string) (time.Duration, error) {
	limit, err := time.ParseDuration(strings.ReplaceAll(text, " ", ""))
	if err != nil || limit < 0 {
		return 0, fmt.Errorf("the limit %q is not a positive time with a unit, such as 2h or 90m", text)
	}
	return limit, nil
}

func resumeSoak(r runner, file string, limit time.Duration, names []string) int {
	commit, err := revision(r.dir)
	if err != nil {
		fmt.Fprintln(os.Stderr, "suites: results are kept by commit, so make soak needs a clone:", err)
		return 2
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	return soak{runner: r, file: file, commit: commit, limit: limit}.resume(ctx, names)
}
