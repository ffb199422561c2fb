package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// releases are the commits or tags of all releases, newest first.
var releases = []string{"01a4c386", "28a43990", "f99d79c3", "24202af3", "915440e2", "1528153", "8772480"}

// Releases returns the commits to compare this tree with: the previous release, or all in make soak.
func Releases() []string {
	if Soak() {
		return slices.Clone(releases)
	}
	return []string{releases[0]}
}

// ReleasesSince is Releases without those before a commit, which lack a feature.
func ReleasesSince(commit string) []string {
	all := Releases()
	return all[:min(len(all), slices.Index(releases, commit)+1)]
}

// releaseBuild serializes parallel tests, which share the temporary file of their process.
var releaseBuild sync.Mutex

// ReleaseBinary builds the fjord of an earlier commit, once per machine. It reports false if this
// copy of the repository lacks that commit, as a shallow clone or a source archive does. With
// CI=true it fails the test instead, because callers fall back to the binary under test.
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
	if err := run(Root(t), "git", "archive", "--output", filepath.Join(source, "source.tar"), commit); err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatalf("CI needs a clone with release %s: %v", commit, err)
		}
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
