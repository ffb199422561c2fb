//go:build e2e

package e2e

// Backups and restores, with the commands that an operator types.

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// operatorShell is in an empty folder, and has the settings of a server.
func operatorShell(t *testing.T, f *testkit.Fjord) testkit.Terminal {
	t.Helper()
	port := f.API[strings.LastIndex(f.API, ":")+1:]
	return testkit.Terminal{Dir: t.TempDir(), Env: []string{"FJ_SERVER_API_TOKEN=" + testkit.Token, "FJ_PORT=" + port}}
}

// failedCheck returns what a strict check prints, which must fail.
func failedCheck(t *testing.T, shell testkit.Terminal) string {
	t.Helper()
	p := shell.Type(t, "fjord check --strict")
	if status := p.WaitExit(t, restartLimit); status != 1 {
		t.Errorf("fjord check --strict: status %d: %s", status, p.Log())
	}
	return p.Log()
}

func TestBackupToStandardOutput(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "script")
	f := startIn(t, t.TempDir()).WaitUp(t)
	f.MustPostRoom(t, `{"roomId":"weekly"}`)
	link := invite(t, f, "weekly")

	for _, line := range []string{
		"fjord backup - > backup.db",
		"TMPDIR=/nonexistent fjord backup - | cat > backup.db", // as in a pod
		"fjord backup ./- && mv ./- backup.db",
	} {
		shell := operatorShell(t, f)
		mustMatch(t, line, shell.Run(t, line), `^Wrote .* Keep it private`)
		mustMatch(t, "the files", shell.Run(t, "ls -A"), `^backup.db\s*$`)

		shell.Run(t, "mkdir state && cp backup.db state/")
		restored := startIn(t, shell.Dir).WaitUp(t)
		expect(t, restored, http.StatusCreated, "POST", "/call/join", link)
		restored.Stop(t)
	}

	shell := operatorShell(t, f)
	for line, want := range map[string]string{
		"script -qec 'fjord backup -' /dev/null": `is a terminal`,
		"fjord backup - 1< /dev/null":            `incomplete.*bad file descriptor`, // every write fails
	} {
		p := shell.Type(t, line)
		if p.WaitExit(t, restartLimit) == 0 {
			t.Errorf("%s has status 0", line)
		}
		mustMatch(t, line, p.Log(), want)
	}
	_, err := os.Stat(filepath.Join(shell.Dir, "-"))
	if err == nil {
		t.Error("there is a file named -")
	}
}

// The server stays empty after each of these mistakes, and says why. The advice then restores the backup.
func TestMistakenRestoreIsReported(t *testing.T) {
	t.Parallel()
	f := startIn(t, t.TempDir()).WaitUp(t)
	f.MustPostRoom(t, `{"roomId":"weekly"}`)
	link := invite(t, f, "weekly")
	nightly := operatorShell(t, f)
	mustMatch(t, "fjord backup", nightly.Run(t, "fjord backup fjord-2027-01-04"), `a name such as backup.db`)

	for _, place := range []string{"state/fjord-2027-01-04", "backup.db", "state/state/backup.db"} {
		machine := testkit.Terminal{Dir: t.TempDir()}
		machine.Run(t, fmt.Sprintf("mkdir -p %s && cp '%s/fjord-2027-01-04' %s", filepath.Dir(place), nightly.Dir, place))
		copied := filepath.Join(machine.Dir, place)
		empty := startIn(t, machine.Dir).WaitUp(t)
		empty.WaitLog(t, restartLimit, regexp.QuoteMeta(copied)+`.*rename that file`)
		report := failedCheck(t, operatorShell(t, empty))
		advice := regexp.MustCompile(`restored nothing from ` + regexp.QuoteMeta(copied) + `\.\s.*rename the backup to (\S+),`).FindStringSubmatch(report)
		if advice == nil {
			t.Fatalf("%s: fjord check prints %s", place, report)
		}

		empty.Stop(t)
		machine.Run(t, fmt.Sprintf("mv '%s' '%s'", copied, advice[1]))
		restored := startIn(t, machine.Dir).WaitUp(t)
		expect(t, restored, http.StatusCreated, "POST", "/call/join", link)
		mustMatch(t, "fjord check", operatorShell(t, restored).Run(t, "fjord check"), `^standalone node: ready`)
		restored.Stop(t)
	}
}

// The package has started the server on the new machine, so it has a state file already.
func TestBackupBesideTheStateFileIsReported(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	shell := operatorShell(t, startIn(t, folder).WaitUp(t))
	shell.Run(t, fmt.Sprintf("fjord backup backup.db && cp backup.db '%s/state/'", folder))
	testkit.Within(t, restartLimit, "fjord check names the backup", func() bool {
		return strings.Contains(shell.Run(t, "fjord check"), "restored nothing from "+folder+"/state/backup.db.")
	})
	failedCheck(t, shell)
}

func TestRecordingsOnASecondDiskAreReported(t *testing.T) {
	t.Parallel()
	testkit.NeedRoot(t)
	machine := testkit.Terminal{Dir: t.TempDir()}
	t.Cleanup(func() { _ = exec.Command("umount", "-l", filepath.Join(machine.Dir, "second")).Run() })
	machine.Run(t, "mkdir second resources && mount -t tmpfs -o size=1m tmpfs second")
	machine.Run(t, "mkdir second/raw_recordings resources/kept_recordings && ln -s ../second/raw_recordings resources/")

	env := map[string]string{"FJ_RESOURCES_BASE_PATH": filepath.Join(machine.Dir, "resources"), "FJ_COMPONENTS_USED": "recording"}
	f := testkit.StartFjord(t, testkit.FjordOptions{Env: env}).WaitUp(t)
	mustMatch(t, "fjord check", failedCheck(t, operatorShell(t, f)), `another disk fills, which has: raw_recordings\.\s.*move the whole folder`)
}
