//go:build e2e

package browser

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestDemoCall opens the link that the demo ends with, in browsers with stock settings and no devices.
func TestDemoCall(t *testing.T) {
	overlap(t, heavy)
	var host *testkit.Host // nil: this machine
	if os.Geteuid() == 0 {
		host = testkit.NewLab(t).AddHost("192.0.2.1/24") // browsers send no media where there is only loopback
	}
	demo := testkit.Start(t, testkit.Command{
		Name: "make demo", Path: filepath.Join(testkit.Root(t), "scripts", "demo.sh"), Host: host,
		Env: []string{"FJORD_BIN=" + testkit.Binary(t), "FJORD_TESTPICTURE_BIN=" + testkit.TestPicture(t), "TMPDIR=" + t.TempDir()},
	})
	const link = `http://localhost:4001/call#\S+`
	demo.WaitLog(t, 15*time.Second, link)
	ana := &visitor{openOn(t, "stock chromium", host, demo.Matches(link)[0]), "Ana"}
	ana.says("#device-trouble", "camera")
	ana.join("")
	ana.sees("Test pattern")
	ana.hears("Test pattern")
	ana.click("Record")
	ana.says("body", "Stop recording")
	ana.hears("Test pattern")
	ana.click("Stop recording")
	ana.click("Host tools")
	ana.says("#recordings", "Download meeting.")
	ana.quiet()
	ana.close()

	ben := &visitor{openOn(t, "stock firefox", host, demo.Matches(link)[0]), "Ben"}
	ben.join("")
	ben.says("#status", "Firefox", "media.peerconnection.ice.loopback", "about:config")
	ben.close()
	if host == nil {
		return
	}

	// With a server on any other address, Firefox needs no setting.
	node := testkit.StartFjord(t, testkit.FjordOptions{Host: host, Env: map[string]string{
		"FJ_IP": "0.0.0.0", "FJ_PORT": "8080", "FJ_METRICS_PORT": "8081", "FJ_HOST": "192.0.2.1:8080", "FJ_CHECK_ORIGIN": "192.0.2.1",
		"FJ_WEBRTC_TURN_IP": "192.0.2.1", "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0",
	}}).WaitUp(t)
	_, url := callLink(t, node, "", "")
	cleo, dora := ana.visit("Cleo", url, 800, 600), ben.visit("Dora", url, 800, 600)
	cleo.join("synthetic")
	dora.join("")
	dora.sees("Cleo")
	dora.do("press", map[string]any{"key": "x"}, nil) // the autoplay policy does not count the driver's clicks
	dora.hears("Cleo")
}
