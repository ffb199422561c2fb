//go:build e2e

package e2e

// Backups and restores, with the commands that an operator types.

import (
	"net/http"
	"os"
	"path/filepath"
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
