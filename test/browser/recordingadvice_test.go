//go:build e2e

package browser

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The operator installs ffmpeg and restarts the server while a host's page is open.
//
//fjord:soak a further test of the call page
func TestHostPageForgetsFollowedAdvice(t *testing.T) {
	overlap(t, heavy)
	testkit.NeedTools(t, "ffmpeg")
	env := map[string]string{
		"FJ_PORT": testkit.FreePortText(t), "FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_COMPONENTS_USED": "recording", "FJ_FFMPEG": "off",
	}
	n := startNode(t, env)
	_, url := callLink(t, n, `{"roomId":"standup"}`, `{"host":true}`)
	ana := &visitor{openDashboard(t, url), "Ana"}
	ana.join("camera")
	ana.click("Host tools")
	ana.says("#recording-advice", "the server has no ffmpeg")
	ana.click("Leave")

	n.Stop(t)
	delete(env, "FJ_FFMPEG")
	startNode(t, env)
	ana.join("")
	ana.until("the advice is gone", `document.querySelector("#recording-advice").textContent === ""`)
}
