package testkit

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Terminal is where a user types the commands of the documentation, with the
// binary under test as fjord on the PATH.
type Terminal struct {
	Host *Host    // the machine; nil: this one
	Dir  string   // working folder; "": a new one for each command
	Env  []string // KEY=value, beside what Command sets
}

// Type starts a command as it is written. The process is that of the command's
// last line (of a pipeline's shell), so that signals reach it.
func (u Terminal) Type(t testing.TB, command string) *Process {
	t.Helper()
	begin := strings.LastIndexByte(command, '\n') + 1
	script := command[:begin] + "exec env " + command[begin:]
	if strings.Contains(command, " && ") || strings.Contains(command, " <<") {
		script = command
	}
	env := []string{"PATH=" + binDir(t) + ":" + os.Getenv("PATH")}
	return Start(t, Command{Name: command, Path: "sh", Args: []string{"-e", "-c", script}, Group: true, Host: u.Host, Dir: u.Dir, Env: append(env, u.Env...)})
}

// Serve types a command that starts a node, and waits until its API listens at
// the address.
func (u Terminal) Serve(t testing.TB, command, api string) *Process {
	t.Helper()
	p := u.Type(t, command)
	Within(t, 5*time.Second, command+" is up", func() bool {
		if p.Exited() {
			t.Fatalf("%s ended: %s", command, p.Log())
		}
		return PortOpen(u.Host, api)
	})
	return p
}

// Run types a command that ends by itself and returns what it printed. Another
// status than 0 fails the test.
func (u Terminal) Run(t testing.TB, command string) string {
	t.Helper()
	p := u.Type(t, command)
	if code := p.WaitExit(t, 10*time.Second); code != 0 {
		t.Errorf("%s: exit code %d: %s", command, code, p.Log())
	}
	return p.Log()
}

// Shell types a documented session of an Erlang shell: the command that starts
// it, and then what stands behind its prompts. The answers must be those in the
// lines between; numbers may differ. It returns all that was printed.
func (u Terminal) Shell(t testing.TB, command string, session []string) string {
	t.Helper()
	NeedTools(t, "erl")
	var typed strings.Builder
	var answers []string
	for _, l := range session {
		if input, ok := prompt(l); ok {
			typed.WriteString(input + "\n")
		} else {
			answers = append(answers, l)
		}
	}
	input := filepath.Join(t.TempDir(), "typed")
	if err := os.WriteFile(input, []byte(typed.String()+"halt().\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out := u.Run(t, command+" < "+input)
	rest := printed(out)
	for _, a := range answers {
		_, after, found := strings.Cut(rest, printed(a))
		if !found {
			t.Errorf("%s: no answer %s in %s", command, a, out)
			break
		}
		rest = after
	}
	return out
}

// prompt cuts an Erlang shell's prompt off.
func prompt(line string) (input string, ok bool) {
	number, input, found := strings.Cut(line, "> ")
	_, err := strconv.Atoi(number)
	return input, found && err == nil
}

// printed is what stays the same of an answer: no numbers, and no line breaks.
func printed(text string) string {
	return regexp.MustCompile(`\d+|\s+`).ReplaceAllString(text, "")
}

// WithGo is the same terminal for commands that build Go programs: they share
// this user's caches, and fetch nothing.
func (u Terminal) WithGo(t testing.TB) Terminal {
	t.Helper()
	out, err := exec.Command("go", "env", "GOCACHE", "GOMODCACHE").Output()
	folders := strings.Fields(string(out))
	if err != nil || len(folders) != 2 {
		t.Fatalf("go env: %v: %q", err, out)
	}
	u.Env = append([]string{"GOCACHE=" + folders[0], "GOMODCACHE=" + folders[1], "GOPROXY=off"}, u.Env...)
	// Other build settings would compile every package again.
	u.Env = append([]string{"GOFLAGS=" + os.Getenv("GOFLAGS"), "CGO_ENABLED=" + os.Getenv("CGO_ENABLED")}, u.Env...)
	return u
}

// binDir is a folder in which the binary under test is called fjord.
func binDir(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Symlink(Binary(t), filepath.Join(dir, "fjord")); err != nil {
		t.Fatal(err)
	}
	return dir
}
