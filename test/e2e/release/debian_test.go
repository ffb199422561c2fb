//go:build e2e

package release

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// debian is a Debian system in a folder, on a machine of its own.
type debian struct {
	root string
	host *testkit.Host
}

func newDebian(t *testing.T) *debian {
	t.Helper()
	return &debian{root: testkit.DebianRoot(t), host: testkit.NewLab(t).AddHost("10.0.0.1/24")}
}

// run runs a command line in the system's shell and returns what it prints.
func (d *debian) run(t *testing.T, line string) string {
	t.Helper()
	return d.host.Run("chroot", d.root, "/bin/sh", "-c", line)
}

// files lists all paths of the system, but for what dpkg, useradd and systemd keep for themselves.
func (d *debian) files(t *testing.T) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	err := filepath.WalkDir(d.root, func(path string, _ fs.DirEntry, err error) error {
		name := strings.TrimPrefix(path, d.root)
		own := strings.HasPrefix(name, "/var/lib/dpkg/") || strings.HasPrefix(name, "/var/log/") || strings.HasPrefix(name, "/run/") ||
			strings.HasPrefix(name, "/etc/") && strings.HasSuffix(name, "-") // /etc/passwd-
		if !own {
			all[name] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// command runs a program that must work.
func command(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}
