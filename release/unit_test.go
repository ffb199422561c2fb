package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestUnitRaisesBufferLimits runs the unit's command on files of its own, instead of those of the kernel.
func TestUnitRaisesBufferLimits(t *testing.T) {
	unit, err := os.ReadFile("systemd/fjord.service")
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^ExecStartPre=-\+/bin/sh -c '(.*)'$`).FindSubmatch(unit)
	if line == nil {
		t.Fatal("the unit has no privileged command whose failure it ignores")
	}
	// An empty value stands for a file that does not exist.
	for before, want := range map[[2]string][2]string{
		{"212992\n", "212992\n"}:   {"4194304\n", "4194304\n"},
		{"16777216\n", "212992\n"}: {"16777216\n", "4194304\n"},
		{"212992\n", "4194305\n"}:  {"4194304\n", "4194305\n"},
		{"", "212992\n"}:           {"", "4194304\n"},
	} {
		dir, names := t.TempDir(), []string{"rmem_max", "wmem_max"}
		script := strings.NewReplacer("/proc/sys/net/core", dir, "$$", "$").Replace(string(line[1]))
		if strings.Contains(script, "/proc") || strings.Contains(script, "sysctl") {
			t.Fatalf("this would change the machine: %s", script)
		}
		for i, name := range names {
			if before[i] == "" {
				continue
			}
			if err := os.WriteFile(filepath.Join(dir, name), []byte(before[i]), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		out, _ := exec.Command("/bin/sh", "-c", script).CombinedOutput() // systemd ignores its status
		for i, name := range names {
			if got, _ := os.ReadFile(filepath.Join(dir, name)); string(got) != want[i] {
				t.Errorf("from %q, %s is %q, want %q\n%s", before, name, got, want[i], out)
			}
		}
	}
}
