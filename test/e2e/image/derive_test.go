//go:build e2e

package image

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// derive builds an image with the files that a script puts into an empty folder.
func derive(t *testing.T, d *testkit.Docker, kind, from, script string) string {
	t.Helper()
	dir, name := t.TempDir(), fmt.Sprintf("fjord-%s:%d", kind, os.Getpid())
	output(t, dir, `mkdir root && (cd root && `+script+`) && printf 'FROM `+from+`\nCOPY root /\n' > Dockerfile`)
	if out, err := d.Try(dir, "build", "--tag", name, "."); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	t.Cleanup(func() { d.Run("rmi", "--force", name) })
	return name
}

func output(t *testing.T, dir, script string) string {
	t.Helper()
	var problems strings.Builder
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Dir, cmd.Stderr = dir, &problems
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, &problems)
	}
	return string(out)
}
