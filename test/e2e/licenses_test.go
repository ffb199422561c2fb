//go:build e2e

package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The images of the Dockerfile carry this text, which must cover every module of the binary.
func TestLicensesOfTheImage(t *testing.T) {
	text, err := exec.Command(filepath.Join(testkit.Root(t), "scripts", "licenses.sh")).Output()
	if err != nil {
		t.Fatal(err)
	}
	modules, err := exec.Command("go", "version", "-m", testkit.Binary(t)).Output()
	if err != nil {
		t.Fatal(err)
	}
	wanted := []string{"gnu lesser general public license", "======== go/license", "======== http/assets/swagger/notice", "======== http/assets/qr/license"}
	for line := range strings.Lines(string(modules)) {
		switch fields := strings.Fields(line); {
		case len(fields) < 3:
		case fields[0] == "dep":
			wanted = append(wanted, "======== "+fields[1]+"@")
		case fields[0] == "=>": // the code comes from the replacement of the module above
			wanted[len(wanted)-1] = "======== " + fields[1] + "@"
		}
	}
	plain := strings.ToLower(strings.ReplaceAll(string(text), "!", "")) // the module cache escapes capitals
	for _, want := range wanted {
		if !strings.Contains(plain, strings.ToLower(want)) {
			t.Errorf("the text lacks %q", want)
		}
	}
	if len(wanted) < 20 {
		t.Errorf("only %d parts were checked", len(wanted))
	}
}
