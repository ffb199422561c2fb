package testkit

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// NeedRoot skips the test unless it runs as root.
func NeedRoot(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		Lacks(t, "root, for network namespaces or containers")
	}
}

// NeedTools skips the test if a program is missing.
func NeedTools(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			Lacks(t, name+" (see make deps)")
		}
	}
}

// NeedLoopbackRange skips the test unless it can bind loopback addresses other than 127.0.0.1, which macOS lacks.
func NeedLoopbackRange(t testing.TB) {
	t.Helper()
	probe, err := LocalMachine().ListenUDP(netip.MustParseAddrPort("127.0.0.2:0"))
	if err != nil {
		Lacks(t, "all of 127.0.0.0/8, as Linux has it")
	}
	_ = probe.Close()
}

// NeedProc skips the test on a system without Linux's /proc.
func NeedProc(t testing.TB) {
	t.Helper()
	if _, err := os.Stat("/proc/self/status"); err != nil {
		Lacks(t, "Linux's /proc")
	}
}

// NeedInstalled returns the path of a file that make deps puts below Cache, or skips the test.
func NeedInstalled(t testing.TB, name string) string {
	t.Helper()
	path := filepath.Join(Cache(t), name)
	if _, err := os.Stat(path); err != nil {
		Lacks(t, path+" (see make deps)")
	}
	return path
}

// announced has the requirements that Lacks has named on the terminal.
var announced sync.Map

// Lacks skips the test because this machine does not meet a requirement. With CI=true it fails the test.
func Lacks(t testing.TB, requirement string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatalf("needs %s", requirement)
	}
	// Without -v, go test discards all output of a package that passes.
	if _, repeated := announced.LoadOrStore(requirement, true); !repeated && !testing.Verbose() {
		if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
			dir, _ := os.Getwd()
			_, _ = fmt.Fprintf(terminal, "skip\t%s: tests that need %s, such as %s\n", dir, requirement, t.Name())
			_ = terminal.Close()
		}
	}
	t.Skipf("needs %s", requirement)
}
