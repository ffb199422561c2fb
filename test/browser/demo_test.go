//go:build e2e

package browser

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestDemoCall opens the link that the demo ends with: the test picture is in the
// call, moves and is heard.
func TestDemoCall(t *testing.T) {
	overlap(t, heavy)
	var host *testkit.Host // nil: this machine
	if os.Geteuid() == 0 {
		host = testkit.NewLab(t).AddHost("192.0.2.1/24") // browsers send no media where there is only loopback
	}
	demo := testkit.Start(t, testkit.Command{
		Name: "make demo", Path: filepath.Join(testkit.Root(t), "scripts", "demo.sh"), Host: host,
		Env: []string{"FJORD_BIN=" + testkit.Binary(t), "FJORD_TESTPICTURE_BIN=" + testkit.TestPicture(t)},
	})
	const link = `http://localhost:4001/call#\S+`
	demo.WaitLog(t, 15*time.Second, link)
	ana := &visitor{openOn(t, "chromium", host, demo.Matches(link)[0]), "Ana"}
	ana.join("camera")
	ana.sees("Test pattern")
	ana.hears("Test pattern")
	ana.shoot("demo-call", 1280, 800, "light")
	ana.quiet()
}
