package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

// The last release, which is the only one that tests and benchmarks build. scripts/deps.sh reads its commit here.
const (
	Release     = "b228e833" // its commit or tag
	ReleaseName = "0.10.0"
)

// ReleaseBinary builds the fjord of Release, once per machine. A shallow clone or a source archive
// lacks that commit, and the test then ends as with Lacks.
func ReleaseBinary(t testing.TB) string {
	t.Helper()
	path := filepath.Join(Cache(t), "releases", "fjord-"+Release)
	defer lockFile(t, path+".lock")()
	if _, err := os.Stat(path); err == nil {
		return path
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
	if err := run(Root(t), "git", "archive", "--output", filepath.Join(source, "source.tar"), Release); err != nil {
		Lacks(t, "a clone with the commit "+Release)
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
	return path
}

// lockFile waits for other tests, also of other suites, which would each build the release.
func lockFile(t testing.TB, name string) (unlock func()) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}

	f, err := os.Create(name)
	if err == nil {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
	}
	if err != nil {
		t.Fatal(err)
	}
	return func() { _ = f.Close() }
}
