package main

import (
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// With this variable, the test program is the runner, so that a test can send it signals.
const asRunner = "SUITES_TEST_AS_RUNNER"

func TestMain(m *testing.M) {
	if os.Getenv(asRunner) != "" {
		main()
	}
	os.Exit(m.Run())
}

const journalFile = "soak/results.jsonl"

// soak resumes the suites on a commit with the given exit code, and returns the output.
func (p project) soak(commit string, limit time.Duration, code int, names ...string) string {
	p.t.Helper()
	p.write("runs", "")
	var out strings.Builder
	s := soak{runner: p.runner(mode{soak: true}, &out), file: filepath.Join(p.dir, journalFile), commit: commit, limit: limit}
	if got := s.resume(p.t.Context(), names); got != code {
		p.t.Fatalf("exit code %d, want %d:\n%s", got, code, &out)
	}
	return out.String()
}

func TestParseLimit(t *testing.T) {
	for text, want := range map[string]time.Duration{"0": 0, "90m": 90 * time.Minute, "2 h": 2 * time.Hour, "2": -1, "-1m": -1, "2hours": -1} {
		if got, err := parseLimit(text); (err != nil) != (want < 0) || got != max(want, 0) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

// results returns the last entry of each test in the journal, by names such as a.TestA.
func (p project) results() map[string]entry {
	text, _ := os.ReadFile(filepath.Join(p.dir, journalFile))
	results := map[string]entry{}
	for line := range strings.Lines(string(text)) {
		var e entry
		if json.Unmarshal([]byte(line), &e) == nil {
			results[strings.TrimPrefix(e.Package, "./")+"."+e.Test] = e
		}
	}
	return results
}

func (p project) recorded(want map[string]outcome) {
	p.t.Helper()
	results := p.results()
	for name, o := range want {
		if results[name].Result != o {
			p.t.Errorf("%s is recorded as %q, want %q", name, results[name].Result, o)
		}
	}
}

func TestSoakResumes(t *testing.T) {
	p := newProject(t)
	p.add("a", "", `func TestA(t *testing.T) { first(t); time.Sleep(20 * time.Millisecond) }; func Example() {}; `+
		`func TestB(t *testing.T) { first(t); _, err := os.Stat("../fixed"); if err != nil { t.Fail() } }`)
	p.add("real", "e2e", `//fjord:soak slow; func TestA(t *testing.T) { first(t); if os.Getenv("FJORD_SOAK") != "1" { t.Fail() } }`)
	contains(t, p.soak("one", 0, 1, "unit", "real"), "unit: 2 of 3 left", "failed: TestB (unit, ./a)", "2 of 4 tests left")
	if got := strings.Join(p.runs(), " "); got != "real.TestA a.TestA a.TestB" {
		t.Errorf("ran %s", got)
	}
	if e := p.results()["a.TestA"]; e.Suite != "unit" || e.Commit != "one" || e.Result != passed || e.Seconds < 0.02 || e.Time.IsZero() {
		t.Errorf("recorded %+v", e)
	}

	p.write("fixed", "")
	contains(t, p.soak("one", 0, 0, "unit", "real"), "4 tests of the chosen suites passed. A complete pass also needs: other\n")
	p.ran("a.TestB")
	p.add("other", "e2e", `func TestA(t *testing.T) { first(t) }`)
	contains(t, p.soak("one", 0, 0, "unit", "real", "other"), "The pass is complete: 5 tests")
	p.ran("other.TestA")
	contains(t, p.soak("one", 0, 0, "unit", "real", "other"), "The pass is complete")
	p.ran()
	contains(t, p.soak("one", 0, 2, "unit,real"), "separated by spaces: other real unit")

	contains(t, p.soak("two", time.Nanosecond, 0, "unit", "real"), "4 of 4 tests left (about ")
	p.ran()
}

func TestSoakRecordsOnlyRealPasses(t *testing.T) {
	p := newProject(t)
	p.add("broken", "", "func TestA(t *testing.T) { missing() }")
	p.add("leak", "", "func TestMain(m *testing.M) { m.Run(); os.Exit(1) }; func TestA(t *testing.T) {}")
	p.add("panics", "", `func TestA(t *testing.T) {}; func TestB(t *testing.T) { panic("boom") }; func TestC(t *testing.T) {}`)
	p.add("exits", "", `func TestA(t *testing.T) {}; func TestB(t *testing.T) { os.Exit(1) }; func TestC(t *testing.T) {}`)
	p.add("real", "e2e", flaky("TestA", "late")+`func TestB(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Skip() }) }`)
	contains(t, p.soak("one", 0, 1, "unit", "real"), "flaky: TestA (real, ./real)", "skipped: TestB (real, ./real)", "7 of 10 tests left")
	p.recorded(map[string]outcome{
		"broken.TestA": failed, "leak.TestA": failed,
		"panics.TestA": passed, "panics.TestB": failed, "panics.TestC": "",
		"exits.TestA": passed, "exits.TestB": failed, "exits.TestC": "",
		"real.TestA": flaked, "real.TestB": skipped,
	})
}

func TestSoakOfThePreviousRelease(t *testing.T) {
	p := newReleasedProject(t)
	p.write(correctedFile, "v1 real TestFails a wrong result\n")
	var out strings.Builder
	n := p.runner
	n.out, n.mode.soak, n.previous.tests = &out, true, "TestPasses|TestFails"
	n.suites = map[string]suite{
		"real":     {packages: []string{"./test/real"}, tags: "e2e", lane: "real"},
		"rooted":   {packages: []string{"./test/real"}, tags: "e2e", root: true},
		"previous": {packages: []string{"./test/..."}, released: []releasedSuite{{suite: "real"}, {suite: "rooted"}}},
	}
	s := soak{runner: n, file: filepath.Join(p.dir, journalFile), commit: "one"}
	if code := s.resume(t.Context(), []string{"previous"}); code != 0 {
		t.Errorf("exit code %d", code)
	}
	contains(t, out.String(), "not run: rooted of v1", "2 tests passed, but the pass is incomplete")
}

func TestSoakLimitStopsATest(t *testing.T) {
	p := newProject(t)
	p.add("a", "", "func TestA(t *testing.T) { time.Sleep(time.Hour) }")
	contains(t, p.soak("one", 2*time.Second, 0, "unit"), "0 passed, 0 failed\n", "1 of 1 test left")
}

func TestSoakAfterASignal(t *testing.T) {
	for signal, want := range map[syscall.Signal]outcome{syscall.SIGINT: stopped, syscall.SIGTERM: stopped, syscall.SIGKILL: ""} {
		t.Run(signal.String(), func(t *testing.T) {
			p := newProject(t)
			// TestB holds the named pipe open for as long as its process lives.
			p.add("a", "", `var pipe *os.File; func TestA(t *testing.T) { first(t) }; `+
				`func TestB(t *testing.T) { if first(t) { pipe, _ = os.OpenFile("../pipe", os.O_WRONLY, 0); time.Sleep(time.Hour) } }`)
			p.addScripts()
			p.commit()
			if err := syscall.Mkfifo(filepath.Join(p.dir, "pipe"), 0o600); err != nil {
				t.Fatal(err)
			}
			runner := func() *exec.Cmd {
				cmd := exec.CommandContext(t.Context(), os.Args[0], "-resume", "unit")
				cmd.Dir, cmd.Env = p.dir, append(os.Environ(), asRunner+"=1", "FJORD_CACHE="+p.dir, "TMPDIR="+t.TempDir(), "GOWORK=off")
				return cmd
			}
			first := runner()
			if err := first.Start(); err != nil {
				t.Fatal(err)
			}
			wait.For(t, "the result of TestA", func() bool { return p.results()["a.TestA"].Result == passed })
			pipe, err := os.Open(filepath.Join(p.dir, "pipe"))
			if err != nil {
				t.Fatal(err)
			}
			defer pipe.Close()
			if err := first.Process.Signal(signal); err != nil {
				t.Fatal(err)
			}
			if first.Wait() == nil {
				t.Error("the interrupted run succeeded")
			}
			_, _ = io.Copy(io.Discard, pipe)                                    // until the processes have ended
			if got := p.results()["a.TestB"].Result; got != want && got != "" { // the signal may precede the event of its start
				t.Errorf("the running test is recorded as %q", got)
			}

			out, err := runner().CombinedOutput()
			if err != nil {
				t.Error(err)
			}
			contains(t, string(out), "of the chosen suites passed")
			p.ran("a.TestA", "a.TestB", "a.TestB")
		})
	}
}

func (p project) commit() {
	for _, line := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com commit -m tests"} {
		if _, err := git(p.dir, strings.Fields(line)...); err != nil {
			p.t.Fatal(err)
		}
	}
}

func TestRevision(t *testing.T) {
	p := project{t, t.TempDir()}
	p.write("file", "committed")
	p.commit()
	seen := map[string]bool{}
	for _, change := range []func(){
		func() {},
		func() { p.write("file", "changed") },
		func() { p.write("file", "changed again") },
		p.commit,
		func() { t.Setenv("FJORD_SEED", "987654") },
	} {
		change()
		name, err := revision(p.dir)
		if err != nil || seen[name] {
			t.Errorf("revision %q after %v: %v", name, seen, err)
		}
		seen[name] = true
	}
}
