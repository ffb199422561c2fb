package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// soakTest identifies a test of make soak. A test that two suites run has a result in each.
type soakTest struct {
	Suite   string `json:"suite"`
	Package string `json:"package"` // its folder, such as ./node/pg
	Test    string `json:"test"`
}

// outcome is the way in which a run of a test ended.
type outcome string

const (
	passed  outcome = "passed"
	flaked  outcome = "flaky"  // failed, and passed when rerun alone
	absent  outcome = "absent" // an example without output, or a test that a build constraint excludes from the suite
	failed  outcome = "failed"
	skipped outcome = "skipped" // the test, or one of its subtests
	stopped outcome = "stopped" // by the time limit or a signal
)

// done says whether a complete pass accepts the outcome.
func (o outcome) done() bool { return o == passed || o == flaked || o == absent }

// entry is a line of the journal.
type entry struct {
	soakTest
	Commit  string    `json:"commit"` // see revision
	Result  outcome   `json:"result"`
	Seconds float64   `json:"seconds"`
	Time    time.Time `json:"time"`
}

// journal is the file with the results of make soak, one line of JSON each. A result is appended
// when its test ends, so a killed run loses only the running tests.
type journal struct {
	file    *os.File
	entries map[soakTest][]entry // oldest first
	err     error                // the first failed write
}

// openJournal reads the journal and locks it until close. It reports damaged lines to out, and ignores them.
func openJournal(name string, out io.Writer) (*journal, error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(name, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	j := &journal{file: file, entries: map[soakTest][]entry{}}
	if err := j.load(out); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", name, err), file.Close())
	}
	return j, nil
}

func (j *journal) load(out io.Writer) error {
	err := syscall.Flock(int(j.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return errors.New("another make soak is running")
	} else if err != nil {
		return err
	}
	text, err := io.ReadAll(j.file)
	if err != nil {
		return err
	}
	number, size := 0, 0
	for line := range bytes.Lines(text) {
		number++
		if !bytes.HasSuffix(line, []byte("\n")) {
			fmt.Fprintf(out, "%s:%d: removing an incomplete line\n", j.file.Name(), number)
			return j.file.Truncate(int64(size))
		}
		size += len(line)
		var e entry
		if err := json.Unmarshal(line, &e); err != nil {
			fmt.Fprintf(out, "%s:%d: ignoring a damaged line: %v\n", j.file.Name(), number, err)
			continue
		}
		j.entries[e.soakTest] = append(j.entries[e.soakTest], e)
	}
	return nil
}

func (j *journal) add(e entry) {
	j.entries[e.soakTest] = append(j.entries[e.soakTest], e)
	line, err := json.Marshal(e)
	if err == nil {
		_, err = j.file.Write(append(line, '\n'))
	}
	if j.err == nil {
		j.err = err
	}
}

func (j *journal) close() error { return errors.Join(j.err, j.file.Close()) }

// history is what the journal says about one test.
type history struct {
	current  outcome       // the last one on the current commit; "": none
	lastPass time.Time     // on any commit; zero: never
	needs    time.Duration // the expected duration; 0: unknown
}

func (j *journal) history(t soakTest, commit string) history {
	var h history
	var passBefore time.Time
	list := j.entries[t]
	for i, e := range list {
		took := time.Duration(e.Seconds * float64(time.Second))
		if e.Result == stopped {
			// Its real duration is unknown. With a growing estimate, a test that is longer than the
			// limit cannot use up every run.
			h.needs = max(h.needs, 2*took)
		} else {
			h.needs = took
		}
		if e.Result.done() {
			passBefore, h.lastPass = h.lastPass, e.Time
		} else if e.Result == failed && i > 0 && list[i-1].Commit == e.Commit && list[i-1].Result.done() {
			h.lastPass = passBefore // its package failed after the test had passed
		}
		if e.Commit == commit {
			h.current = e.Result
		}
	}
	return h
}

// revision names what a run tests: the commit, with a hash of uncommitted changes to tracked files,
// and with the variables that change what the tests cover. Only results with the same name add up to a pass.
func revision(repository string) (string, error) {
	name, err := git(repository, "rev-parse", "--short=12", "HEAD")
	if err != nil {
		return "", err
	}
	changes, err := git(repository, "diff", "--binary", "--no-ext-diff", "HEAD")
	if err != nil {
		return "", err
	}
	if changes != "" {
		name += fmt.Sprintf("+changes.%.4x", sha256.Sum256([]byte(changes)))
	}
	for _, variable := range []string{"FJORD_SEED", "FJORD_OTP_ROOTS", "FJORD_COMPAT_OLD", "FJORD_COMPAT_NEW", "FJORD_COMPAT_TESTS", "FJORD_LIVEKIT_CONTROL", "FJORD_ENDURANCE"} {
		if value := os.Getenv(variable); value != "" {
			name += " " + variable + "=" + value
		}
	}
	return name, nil
}
