package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// releaseBuild serializes parallel tests, which share the temporary file of their process.
var releaseBuild sync.Mutex

// ReleaseBinary builds the fjord of an earlier commit, once per machine. It reports false if this
// copy of the repository lacks that commit, as a shallow clone or a source archive does.
func ReleaseBinary(t testing.TB, commit string) (string, bool) {
	t.Helper()
	releaseBuild.Lock()
	defer releaseBuild.Unlock()
	path := filepath.Join(Cache(t), "releases", "fjord-"+commit)
	if _, err := os.Stat(path); err == nil {
		return path, true
	}
	source, aside := t.TempDir(), fmt.Sprintf("%s.%d", path, os.Getpid())
	run := func(dir string, line ...string) error {
		cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0", "GOWORK=")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%q: %w\n%s", line, err, out)
		}
		return nil
	}
	if run(Root(t), "git", "archive", "--output", filepath.Join(source, "source.tar"), commit) != nil {
		return "", false
	}
	for _, line := range [][]string{
		{"tar", "-xf", "source.tar"},
		{"go", "build", "-trimpath", "-buildvcs=false", "-tags", "nomsgpack", "-o", aside, "./cmd/fjord"},
		{"mv", aside, path},
	} {
		if err := run(source, line...); err != nil {
			t.Fatal(err)
		}
	}
	return path, true
}
