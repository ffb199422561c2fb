//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The user can write nowhere but to the prefix, and has no Go: make installs bin/fjord as it is.
func TestInstallWithoutRoot(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "make")
	home, err := os.MkdirTemp("", "fjord-install")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) })
	prefix := filepath.Join(home, "R&D tools")
	prepare := exec.Command("sh", "-ec", `mkdir -p "$0/clone/bin" "$1"; cp --parents -r Makefile scripts/install.sh release/systemd "$0/clone"
		cp "$2" "$0/clone/bin/fjord"; chmod -R a+rX "$0"; chmod 777 "$1"`, home, prefix, testkit.Binary(t))
	prepare.Dir = testkit.Root(t)
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	run := func(line ...string) string {
		cmd := exec.Command(line[0], line[1:]...)
		cmd.Dir, cmd.Env = filepath.Join(home, "clone"), []string{"PATH=/usr/bin:/bin", "HOME=" + home}
		if os.Getuid() == 0 {
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%q: %v\n%s", line, err, out)
		}
		return string(out)
	}
	run("make", "install", "GO=no-go", "PREFIX=~/R&D tools/")
	run(filepath.Join(prefix, "bin/fjord"), "version")
	run("cat", filepath.Join(prefix, "etc/fjord/fjord.env"), filepath.Join(prefix, "share/man/man1/fjord.1"))
	unit := run("cat", filepath.Join(prefix, "lib/systemd/system/fjord.service"))
	for _, want := range []string{`ExecStart="` + prefix + `/bin/fjord" serve`, "EnvironmentFile=-" + prefix + "/etc/fjord/fjord.env"} {
		if !strings.Contains(unit, "\n"+want+"\n") {
			t.Errorf("the unit lacks %s:\n%s", want, unit)
		}
	}
}
