//go:build e2e

package release

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// suite is the Debian release that the package is tried on.
const suite = "trixie"

// debian is a Debian system in a folder, on a machine of its own.
type debian struct {
	root string
	host *testkit.Host
}

// newDebian copies a fresh system, which is made once and kept in $FJORD_CACHE.
func newDebian(t *testing.T) *debian {
	t.Helper()
	testkit.NeedTools(t, "debootstrap")
	fresh := filepath.Join(testkit.Cache(t), "debian", suite)
	if _, err := os.Stat(fresh); err != nil {
		bootstrap(t, fresh)
	}
	d := &debian{root: filepath.Join(t.TempDir(), "debian"), host: testkit.NewLab(t).AddHost("10.0.0.1/24")}
	command(t, "", "cp", "-a", fresh, d.root)
	return d
}

// bootstrap makes the system aside and renames it: other runs may do the same.
func bootstrap(t *testing.T, fresh string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(fresh), 0o755); err != nil {
		t.Fatal(err)
	}
	aside, err := os.MkdirTemp(filepath.Dir(fresh), "."+suite+"-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(aside)
	args := []string{"--variant=minbase", "--include=systemd,curl", suite, filepath.Join(aside, "root")}
	if mirror := os.Getenv("FJORD_DEBIAN_MIRROR"); mirror != "" {
		args = append(args, mirror)
	}
	t.Logf("making a Debian system in %s", fresh)
	command(t, "", "debootstrap", args...)
	command(t, filepath.Join(aside, "root"), "rm", "-rf", "var/cache/apt", "var/lib/apt/lists")
	if err := os.Rename(filepath.Join(aside, "root"), fresh); err != nil {
		if _, missing := os.Stat(fresh); missing != nil {
			t.Fatal(err)
		}
	}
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
