package main

import (
	"bytes"
	"os/exec"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/rogpeppe/go-internal/testscript"
)

// freePort is the script command "freeport NAME…": it puts ports into variables.
func freePort(t *testing.T) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, neg bool, args []string) {
		if neg || len(args) == 0 {
			ts.Fatalf("usage: freeport NAME…")
		}
		for _, name := range args {
			ts.Setenv(name, testkit.FreePortText(t))
		}
	}
}

// until is the script command "until TEXT PROGRAM ARG…": it runs the program
// until it succeeds and its output contains the text.
func until(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: until TEXT PROGRAM ARG…")
	}
	started := time.Now()
	var out []byte
	for time.Since(started) < wait.Timeout {
		cmd := exec.Command(args[1], args[2:]...) // found in PATH, as the scripts' commands are
		cmd.Env = append(cmd.Environ(), "ERL_EPMD_PORT="+ts.Getenv("ERL_EPMD_PORT"))
		var err error
		out, err = cmd.CombinedOutput()
		if err == nil && bytes.Contains(out, []byte(args[0])) {
			ts.Logf("after %v", time.Since(started))
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
	ts.Fatalf("never: the last output was %s", out)
}
