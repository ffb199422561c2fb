package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// Binary returns the path of the fjord binary under test: $FJORD_BIN when the
// Makefile has set it, else one built from this tree, once per test process.
func Binary(t testing.TB) string {
	t.Helper()
	if Simulated() {
		return "fjord" // Start runs it in this process
	}
	path, err := builtOnce()
	if err != nil {
		t.Fatalf("find the binary under test: %v", err)
	}
	return path
}

// BuildFlags are those that the Makefile adds to GOFLAGS. A build with others compiles every package again.
const BuildFlags = "-trimpath -gcflags=all=-dwarf=false"

var builtOnce = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("FJORD_BIN"); path != "" {
		return filepath.Abs(path)
	}
	return build("./cmd/fjord")
})

// TestPicture returns the path of the program that publishes a test picture, built
// from this tree.
func TestPicture(t testing.TB) string {
	t.Helper()
	path, err := pictureOnce()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var pictureOnce = sync.OnceValues(func() (string, error) { return build("./internal/testkit/testpicture") })

// build builds a program of this tree.
func build(folder string) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, "build", "testkit", filepath.Base(folder))
	// Linked aside and renamed, so that several test processes may do it at once.
	aside := fmt.Sprintf("%s.%d", path, os.Getpid())
	cmd := exec.Command("go", "build", "-trimpath", "-tags", "nomsgpack", "-o", aside, folder)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build %s: %w\n%s", folder, err, out)
	}
	return path, os.Rename(aside, path)
}

// Root returns the root folder of the repository.
func Root(t testing.TB) string {
	t.Helper()
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// moduleRoot walks up from the working folder, which for a test is its package's.
func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		up := filepath.Dir(dir)
		if up == dir {
			return "", fmt.Errorf("no go.mod above the working folder")
		}
		dir = up
	}
}

// Soak says whether the long forms of tests were asked for (FJORD_SOAK=1).
func Soak() bool { return os.Getenv("FJORD_SOAK") == "1" }
