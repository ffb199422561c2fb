package testkit

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// debianSuite is the Debian release that the package is tried on.
const debianSuite = "trixie"

// debianPackages are what the recipes need beyond a minimal system.
const debianPackages = "systemd,curl,openssl"

// DebianRoot mounts a fresh Debian system with any further packages. It is made once and kept in $FJORD_CACHE. The test's changes stay in memory.
func DebianRoot(t testing.TB, packages ...string) string {
	t.Helper()
	NeedTools(t, "debootstrap")
	NeedRoot(t)
	fresh, dir := filepath.Join(Cache(t), "debian", debianSuite+"-"+strings.ReplaceAll(debianPackages, ",", "-")), t.TempDir()
	if _, err := os.Stat(fresh); err != nil {
		bootstrap(t, fresh)
	}
	if len(packages) > 0 {
		fresh = withPackages(t, fresh, packages)
	}
	mustRun(t, "", "mount", "-t", "tmpfs", "tmpfs", dir)
	t.Cleanup(func() { mustRun(t, "", "umount", "--lazy", dir) })
	mustRun(t, dir, "mkdir", "-m", "755", "changes", "work", "debian")
	mustRun(t, dir, "mount", "-t", "overlay", "-o", "lowerdir="+fresh+",upperdir=changes,workdir=work", "overlay", "debian")
	return filepath.Join(dir, "debian")
}

// bootstrap makes the system aside and renames it: other runs may do the same.
func bootstrap(t testing.TB, fresh string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(fresh), 0o755); err != nil {
		t.Fatal(err)
	}
	aside, err := os.MkdirTemp(filepath.Dir(fresh), "."+debianSuite+"-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(aside)
	args := []string{"--variant=minbase", "--include=" + debianPackages, debianSuite, filepath.Join(aside, "root")}
	if mirror := os.Getenv("FJORD_DEBIAN_MIRROR"); mirror != "" {
		args = append(args, mirror)
	}
	t.Logf("making a Debian system in %s", fresh)
	mustRun(t, "", "debootstrap", args...)
	mustRun(t, filepath.Join(aside, "root"), "rm", "-rf", "var/cache/apt", "var/lib/apt/lists")
	if err := os.Rename(filepath.Join(aside, "root"), fresh); err != nil {
		if _, missing := os.Stat(fresh); missing != nil {
			t.Fatal(err)
		}
	}
}

// installPackages uses apt, because debootstrap resolves no virtual packages. The policy keeps their servers from starting on this machine.
const installPackages = `cp -a "$0" root
cp --remove-destination /etc/resolv.conf root/etc/resolv.conf
printf '#!/bin/sh\nexit 101\n' >root/usr/sbin/policy-rc.d
chmod +x root/usr/sbin/policy-rc.d
export DEBIAN_FRONTEND=noninteractive TMPDIR=/tmp
chroot root apt-get update -q
chroot root apt-get install -q -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "$@"
rm -r root/usr/sbin/policy-rc.d root/var/cache/apt root/var/lib/apt/lists`

// withPackages returns a copy of a system that also has these packages. Like bootstrap, it works aside.
func withPackages(t testing.TB, base string, packages []string) string {
	t.Helper()
	extended := base + "-" + strings.Join(packages, "-")
	_, err := os.Stat(extended)
	if err == nil {
		return extended
	}

	aside, err := os.MkdirTemp(filepath.Dir(base), "."+debianSuite+"-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(aside)

	t.Logf("making a Debian system in %s", extended)
	mustRun(t, aside, "sh", append([]string{"-ec", installPackages, base}, packages...)...)
	err = os.Rename(filepath.Join(aside, "root"), extended)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		t.Fatal(err)
	}
	return extended
}

// MakeRelease makes a release of a clone or a source archive, for this machine's architecture.
func MakeRelease(t testing.TB, source, out string) {
	t.Helper()
	program := filepath.Join(t.TempDir(), "release")
	mustRun(t, filepath.Join(Root(t), "release"), "env", "GOWORK=off", "go", "build", "-o", program, ".")
	t.Log(mustRun(t, "", program, "-root", source, "-out", out, "-targets", "linux/"+runtime.GOARCH))
}

func mustRun(t testing.TB, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}
