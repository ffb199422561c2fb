//go:build e2e

package browser

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// portraitCamera is a page's script that gives it a small camera with a portrait.
const portraitCamera = `() => {` + portrait + `
	const { getUserMedia } = MediaDevices.prototype;
	MediaDevices.prototype.getUserMedia = async function ({ audio, video }) {
		const stream = audio ? await getUserMedia.call(this, { audio }) : new MediaStream();
		if (video) stream.addTrack(portrait(30, 384, 216).getTracks()[0]);
		return stream;
	};
}`

// The scenes of the meeting guides, which scripts/screenshots.sh takes from $FJORD_SHOTS.
//
//fjord:soak a further test of the call page
func TestManualScenes(t *testing.T) {
	overlap(t, heavy)
	testkit.NeedTools(t, "ffmpeg")
	shots := cmp.Or(os.Getenv("FJORD_SHOTS"), t.TempDir())
	t.Run("invitation", func(t *testing.T) { invitationScene(t, shots) })
	t.Run("meeting", func(t *testing.T) { meetingScene(t, shots) })
}

// invitationScene has a server behind a proxy, so that the dialog shows a public link. Nothing opens that link.
func invitationScene(t *testing.T, shots string) {
	node := callNode(t, "FJ_HOST", "call.example.com", "FJ_CHECK_ORIGIN", "false", "FJ_COMPONENTS_USED", "recording", "FJ_RESOURCES_BASE_PATH", t.TempDir())
	node.MustPostRoom(t, `{"roomId":"standup"}`)
	api, err := url.Parse(node.API)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(api)
		r.Out.Header.Set("X-Forwarded-Proto", "https")
	}})
	t.Cleanup(proxy.Close)
	board := openDashboard(t, proxy.URL+"/dashboard")
	board.fill(testkit.Token)
	board.part("rooms")
	board.click("Invite")
	board.says("#invitation", "https://call.example.com/call#", "record the room")
	board.do("shootElement", map[string]any{"selector": "#invitation", "path": filepath.Join(shots, "manual-invitation.png")}, nil)
}

// meetingScene records a meeting, and shows it to a guest and then to a host. To save CPU time, only one call page is in the call at a time.
func meetingScene(t *testing.T, shots string) {
	resources, page := t.TempDir(), emptyPage(t)
	node := callNode(t, "FJ_COMPONENTS_USED", "recording", "FJ_RESOURCES_BASE_PATH", resources)
	room, hostLink := callLink(t, node, `{"roomId":"standup"}`, `{"host":true}`)
	var guests struct{ Data struct{ URL string } }
	post(t, node, "/room/"+room+"/invitation", `{"chat":true}`, &guests)
	m := &meeting{t: t, node: node, room: room}
	others := m.caller(anyBrowser(t, "chromium", page), "others", page)
	others.crowd(m, "Ben", "Cleo", "Fumiko")
	others.run(portrait + `for (const [i, { camera }] of peers.entries()) {
		camera.simulcast = false;
		camera.use(portrait(130 + 75 * i, 384, 216));
	}`)
	recordedFrame(m, resources, filepath.Join(shots, "manual-recording.png"))

	open := func(name, link string) *visitor {
		return &visitor{others.bridge.openWith(t, map[string]any{"url": link, "width": 390, "height": 664, "script": portraitCamera}), name}
	}
	join := func(name, link string) *visitor {
		v := open(name, link)
		v.join("camera")
		for _, other := range []string{"Ben", "Cleo", "Fumiko"} {
			v.sees(other)
		}
		return v
	}
	guest := join("Hugo", guests.Data.URL)
	guest.shoot("manual-phone", 390, 664, "dark")
	guest.click("Leave")
	guest.close()

	host := join("Ana", hostLink)
	host.click("Host tools")
	host.do("evaluate", map[string]any{"code": `document.querySelector("#host-waitingRoom").click()`}, nil)
	host.says("#restricted", "Waiting room")
	open("Ines", guests.Data.URL).enter("")
	host.says("#waiting-list", "Ines")
	host.do("shoot", map[string]any{"width": 1100, "height": 720}, nil)
	host.sees("Ben")
	host.shoot("manual-host-tools", 1100, 720, "light")
}

// recordedFrame records some seconds, and saves a frame of the meeting file.
func recordedFrame(m *meeting, resources, image string) {
	t := m.t
	var added struct{ Data struct{ ID string } }
	post(t, m.node, "/room/"+m.room+"/component", `{"type":"recording","options":{"meetingFile":true,"width":640,"height":360}}`, &added)
	saves := func(name, second string) func() bool {
		return func() bool {
			time.Sleep(time.Second)
			files, _ := filepath.Glob(filepath.Join(resources, "raw_recordings", m.room, "*", name))
			return len(files) == 1 && exec.Command("ffmpeg", "-y", "-abort_on", "empty_output", "-ss", second, "-i", files[0], "-frames:v", "1", image).Run() == nil
		}
	}
	testkit.Within(t, dashLimit, "the recording has nine seconds", saves("composed.mp4", "9"))
	m.rest(http.MethodDelete, "/room/"+m.room+"/component/"+added.Data.ID, http.StatusNoContent)
	testkit.Within(t, dashLimit, "the meeting file has a frame", saves("meeting.mp4", "8"))
}
