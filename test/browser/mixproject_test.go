//go:build e2e

package browser

import (
	"regexp"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// TestMixProject: a new Mix project runs a call without an HTTP client or the API token.
//
//fjord:soak compiles a Mix project
func TestMixProject(t *testing.T) {
	overlap(t, heavy)
	const limit = 90 * time.Second
	c := spanlab.Start(t, map[string]string{"FJ_PEER_HOST": "", "FJ_DIST_HIDDEN_FROM_BEAM": "true", "FJ_COMPONENTS_USED": "recording"})
	app := c.RunMixProject("testdata/mixproject.exs")
	printed := func(expr string) string {
		app.WaitLog(t, limit, expr)
		return regexp.MustCompile(expr).FindStringSubmatch(app.Log())[1]
	}
	// Only a page on localhost may use the camera without HTTPS.
	testkit.Terminal{Host: c.Clients, Dir: t.TempDir()}.Serve(t, "python3 -m http.server 3000", "127.0.0.1:3000")
	join := printed(`(join\(.*\))\n`)
	tab := openOn(t, "chromium", c.Clients, "http://localhost:3000")
	tab.do("evaluate", map[string]any{"code": `import("http://` + c.Nodes[0].Address + `/client.js").then(async ({ join }) => {
		window.call = await ` + join + `;
		await Promise.all([call.camera.start(), call.microphone.start()]);
	})`}, nil)

	url := printed(`recording (http\S+)\n`)
	testkit.Within(t, limit, "the browser is muted", func() (muted bool) {
		tab.do("evaluate", map[string]any{"code": `call.microphone.mutedBy === "server"`}, &muted)
		return muted
	})
	frames := c.Clients.Run("ffprobe", "-v", "error", "-http_proxy", "", "-count_frames", "-select_streams", "v", "-show_entries", "stream=nb_read_frames", "-of", "csv=p=0", url)
	if !regexp.MustCompile(`^[1-9]\d*\s*$`).MatchString(frames) {
		t.Errorf("decoded frames of the recording: %s", frames)
	}
	tab.do("evaluate", map[string]any{"code": `call.leave()`}, nil)
	if code := app.WaitExit(t, limit); code != 0 {
		t.Errorf("mix exits with %d:\n%s", code, app.Log())
	}
}
