//go:build e2e

package browser

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// videocallLines is what the example may have, its README aside.
const videocallLines = 150

// TestVideocall runs examples/videocall as its README says: two visitors see
// and hear each other, a third without a camera watches.
func TestVideocall(t *testing.T) {
	overlap(t, heavy)
	free := testkit.FreePorts(t, 3)
	node := testkit.StartFjord(t, testkit.FjordOptions{Bare: true, Env: map[string]string{ // development mode
		"FJ_PORT": strconv.Itoa(free[0]), "FJ_METRICS_PORT": strconv.Itoa(free[1]),
	}}).WaitUp(t)
	backend := startVideocall(t, node.API, free[2])
	url := "http://localhost:" + strconv.Itoa(free[2]) + "/"
	backend.WaitLog(t, 10*time.Second, "Open "+url+" in two tabs")

	anna := openDashboard(t, url)
	ben := anna.another(url)
	anna.enterCall("Anna")
	ben.enterCall("Ben & <b>Co</b>")
	anna.says("main", "Anna", "Ben & <b>Co</b>")
	ben.says("main", "Anna", "Ben & <b>Co</b>")
	for _, d := range []*dashboard{anna, ben} {
		d.seesAndHears(1)
		d.says("[role=status]", "Everybody who opens this link can join.")
	}
	anna.shoot("videocall", 1280, 900, "light")
	anna.shoot("videocall-phone", 390, 844, "dark")

	watcher, elsewhere := anna.another(url), anna.another(url+"elsewhere")
	watcher.do("evaluate", map[string]any{"code": `navigator.mediaDevices.getUserMedia = async () => { throw new DOMException("Permission denied", "NotAllowedError"); }`}, nil)
	watcher.enterCall("Cleo")
	watcher.says("[role=status]", "You can watch and listen. The browser does not let this page use the camera. Allow it")
	watcher.seesAndHears(2)
	elsewhere.enterCall("Dora")
	elsewhere.says("main", "Dora")
	if others := elsewhere.says("main"); strings.Contains(others, "Anna") {
		t.Errorf("another path is the same room: %q", others)
	}

	ben.close()
	testkit.Within(t, 10*time.Second, "Ben disappears", func() bool { return !strings.Contains(anna.says("main"), "Ben") })
	for _, d := range []*dashboard{anna, watcher, elsewhere} {
		d.quiet()
		var page string
		d.do("evaluate", map[string]any{"code": `document.documentElement.outerHTML`}, &page)
		if strings.Contains(page, testkit.Token) {
			t.Error("the page has the API token")
		}
	}

	node.Kill(t)
	anna.says("[role=status]", "Connection lost")
	late := anna.another(url)
	late.enterCall("Late")
	late.says("[role=status]", "The call cannot be reached. Please try again in a moment.")
	backend.WaitLog(t, 5*time.Second, "No token from Fjord at "+node.API+": .*ECONNREFUSED")
}

// startVideocall runs the commands of the example's README in a copy of it.
func startVideocall(t *testing.T, api string, port int) *testkit.Process {
	t.Helper()
	source, folder := filepath.Join(testkit.Root(t), "examples", "videocall"), t.TempDir()
	lines := 0
	for _, name := range []string{"package.json", "page.html", "page.js", "server.js"} {
		text, err := os.ReadFile(filepath.Join(source, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(folder, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		lines += bytes.Count(text, []byte("\n"))
	}
	if lines >= videocallLines {
		t.Errorf("the example has %d lines, want fewer than %d", lines, videocallLines)
	}
	commands := testkit.Doc(t, "examples/videocall/README.md", "videocall", 1)
	if !slices.Equal(commands, []string{"npm start"}) {
		t.Fatalf("the README's commands are %q; this test runs others", commands)
	}
	var manifest struct{ Scripts struct{ Start string } }
	readJSON(t, filepath.Join(folder, "package.json"), &manifest)
	// Not through npm, which leaves the backend running when it is told to end.
	return testkit.Start(t, testkit.Command{
		Name: "npm start", Path: "sh", Args: []string{"-c", "exec " + manifest.Scripts.Start}, Dir: folder,
		Env: []string{"FJORD_URL=" + api, "PORT=" + strconv.Itoa(port)},
	})
}

func readJSON(t *testing.T, path string, v any) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// another opens a second page in the same browser, as somebody else.
func (d *dashboard) another(url string) *dashboard {
	d.t.Helper()
	return d.bridge.openURL(d.t, url, 1280, 900)
}

func (d *dashboard) enterCall(name string) {
	d.t.Helper()
	d.do("fill", map[string]any{"selector": "[name=name]", "text": name}, nil)
	d.click("Join")
}

// seesAndHears waits until the page shows n moving pictures of others and plays
// their sound.
func (d *dashboard) seesAndHears(n int) {
	d.t.Helper()
	const listen = `(async () => {
		const others = [...document.querySelectorAll("main video")].slice(1);
		globalThis.ears ??= new Map();
		const counts = others.map((video) => {
			const audio = video.nextElementSibling;
			if (!ears.has(video) && audio.srcObject) {
				const context = new AudioContext(), ear = context.createAnalyser();
				context.createMediaStreamSource(audio.srcObject).connect(ear);
				ears.set(video, { ear, loudest: 0 });
			}
			const heard = ears.get(video);
			if (heard) {
				const samples = new Float32Array(heard.ear.fftSize);
				heard.ear.getFloatTimeDomainData(samples);
				heard.loudest = Math.max(heard.loudest, ...samples.map(Math.abs));
			}
			return { frames: video.getVideoPlaybackQuality().totalVideoFrames, loudest: heard?.loudest ?? 0, paused: video.paused || audio.paused };
		});
		return counts;
	})()`
	var others []struct {
		Frames  int
		Loudest float64
		Paused  bool
	}
	start := time.Now()
	for good := 0; good != n; {
		if time.Since(start) > testkit.Slack*dashLimit {
			d.t.Fatalf("pictures and sounds of others: %+v, want %d that move and are heard", others, n)
		}
		time.Sleep(50 * time.Millisecond)
		d.do("evaluate", map[string]any{"code": listen}, &others)
		good = 0
		for _, o := range others {
			if o.Frames >= 10 && o.Loudest > 0.01 && !o.Paused {
				good++
			}
		}
	}
}
