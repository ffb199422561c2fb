//go:build e2e

package browser

import (
	"fmt"
	"image/png"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// greenCamera defines green(), a stream of green frames.
const greenCamera = `globalThis.green = () => {
	const canvas = Object.assign(document.createElement("canvas"), { width: 320, height: 180 });
	const pen = canvas.getContext("2d");
	let n = 0;
	setInterval(() => { pen.fillStyle = "#0f0"; pen.fillRect(0, 0, 320, 180); pen.fillStyle = "#000"; pen.fillText(n++, 4, 12); }, 100);
	return canvas.captureStream();
};
call.camera.simulcast = false;
`

// showsGreen waits until a screenshot has a frame of greenCamera, or has none.
func (v *visitor) showsGreen(want bool, when string) {
	v.t.Helper()
	path := filepath.Join(v.t.TempDir(), "page.png")
	testkit.Within(v.t, dashLimit, fmt.Sprintf("%s: video on screen is %t %s", v.name, want, when), func() bool {
		v.do("shoot", map[string]any{"path": path}, nil)
		file, err := os.Open(path)
		if err != nil {
			v.t.Fatal(err)
		}
		defer file.Close()
		page, err := png.Decode(file)
		if err != nil {
			v.t.Fatal(err)
		}
		green := 0
		for y := 0; y < page.Bounds().Dy(); y += 8 {
			for x := 0; x < page.Bounds().Dx(); x += 8 {
				if r, g, b, _ := page.At(x, y).RGBA(); g > 0xc000 && r < 0x5000 && b < 0x5000 {
					green++
				}
			}
		}
		return green > 20 == want
	})
}

// hidesInEveryWay mutes the publisher's greenCamera in each way, and checks the viewers' screens.
func (m *meeting) hidesInEveryWay(publisher *caller, viewers ...*visitor) {
	m.t.Helper()
	var id string
	publisher.do("evaluate", map[string]any{"code": `call.camera.trackId`}, &id)
	peer := "/peer/" + publisher.peer
	run := func(code string) func() { return func() { publisher.run(code) } }
	patch := func(path, body string) func() { return func() { m.moderate(http.MethodPatch, path, body) } }
	expect := func(want bool, when string) {
		for _, v := range viewers {
			v.showsGreen(want, when)
		}
	}
	expect(true, "at first")
	for _, way := range []struct {
		name       string
		hide, show func()
	}{
		{"stop", run(`call.camera.stop()`), run(`call.camera.use(green())`)},
		{"setMuted", run(`call.camera.setMuted(true)`), run(`call.camera.setMuted(false)`)},
		{"the host's mute", patch(peer+"/track/"+id, `{"muted":true}`), patch(peer+"/track/"+id, `{"muted":false}`)},
		{"a permission", patch(peer, `{"permissions":{"publishVideo":false}}`), func() {
			publisher.until("the camera is off", `!call.camera.stream`)
			publisher.run(`globalThis.refused = green(); call.camera.use(refused)`)
			publisher.until("a stream is refused", `!call.camera.stream && !refused.active && call.camera.error.code === "not-permitted"`)
			m.moderate(http.MethodPatch, peer, `{"permissions":{"publishVideo":true}}`)
			publisher.until("the camera is allowed", `call.camera.permitted && !call.camera.error`)
			publisher.run(`call.camera.use(green())`)
		}},
	} {
		way.hide()
		expect(false, "after "+way.name)
		way.show()
		expect(true, "after undoing "+way.name)
	}
}

//fjord:soak TestPackages mutes in the same ways; this adds Firefox and the call page
func TestMutedVideoLeavesNoFrame(t *testing.T) {
	overlap(t, heavy)
	m, page := meet(t, newest, ""), emptyPage(t)
	ana, ben := m.caller(openDashboard(t, page), "Ana", page), m.caller(openOn(t, firefox.browser, nil, page), "Ben", page)
	const attach = `globalThis.call = await sdk.join(url, token);
		globalThis.attach = (id) => call.attach(id, document.body.appendChild(Object.assign(document.createElement("video"), { width: 320 })));
		call.on("trackReady", ({ trackId }) => attach(trackId));`
	ben.run(attach)
	ana.run(attach + greenCamera + `call.camera.use(green()); attach(call.camera.trackId)`)
	var invited struct{ Data struct{ URL string } }
	post(t, m.node, "/room/"+m.room+"/invitation", "", &invited)
	cleo := ana.visit("Cleo", invited.Data.URL, 800, 600)
	cleo.join("camera")
	cleo.click("Stop video") // the fake camera is green too
	m.hidesInEveryWay(ana, ben.visitor, ana.visitor, cleo)
}

// devicesOfHooks: with the hooks, only the user turns a device on.
func (p *project) devicesOfHooks(t *testing.T) {
	m, d := meet(t, newest, ""), openDashboard(t, p.url)
	ana, ben := m.caller(d, "Ana", p.url), m.caller(d, "Ben", p.url)
	ana.run(`globalThis.call = await sdk.join(url, token)`)
	ben.run(`await import("./out/hooks.js")`)
	ben.until("it is rendered", `globalThis.hooks?.status === null`)
	const devices = `[hooks.microphone, hooks.camera, hooks.screen]`
	start := func() {
		t.Helper()
		ben.run(`hooks.microphone.start(); hooks.camera.start(); hooks.screen.start({ audioTrackConstraints: true, videoTrackConstraints: { width: 160, frameRate: 2 } })`)
		ben.until("the devices are on", devices+`.every((d) => d.stream)`)
		ben.run(`globalThis.captured = ` + devices + `.flatMap((d) => d.stream.getTracks())`)
	}
	released := func(when string) {
		t.Helper()
		ben.until("the devices are released "+when, `captured.length === 4 && captured.every((t) => t.readyState === "ended") && `+devices+`.every((d) => !d.stream)`)
	}
	permit := func(audio, video bool) {
		t.Helper()
		m.moderate(http.MethodPatch, "/peer/"+ben.peer, fmt.Sprintf(`{"permissions":{"publishAudio":%t,"publishVideo":%t}}`, audio, video))
	}
	join := func() {
		t.Helper()
		ben.run(`hooks.connect({ url, token, peerMetadata: {} })`)
		ben.until("it has joined", `hooks.status === "joined"`)
	}

	permit(false, false)
	start()
	join()
	released("when a listener joins")
	ben.run(`hooks.microphone.start()`)
	ben.until("the start is refused", `!hooks.microphone.stream && /may not use the microphone/.test(hooks.microphone.error?.message)`)
	ben.run(`hooks.disconnect()`)
	start() // the permissions ended with the call
	join()
	released("when a listener joins again")

	permit(true, true)
	ben.until("he may publish", `hooks.permissions.publishAudio`)
	start()
	ben.run(`await hooks.microphone.addTrack()`)
	ana.until("she gets his audio", `!!remote("microphone") && !!remote("screen", "audio")`)
	permit(false, true)
	ben.until("only audio is off", `captured.every((t) => (t.readyState === "ended") === (t.kind === "audio"))`)
	permit(true, true)
	ben.until("he may speak", `hooks.permissions.publishAudio && !hooks.microphone.stream`)
	ana.until("she gets only his screen", `!remote("microphone") && !remote("screen", "audio") && !!remote("screen", "video")`)
	permit(true, false)
	released("when they are forbidden")

	permit(true, true)
	ben.until("he may publish", `hooks.permissions.publishVideo`)
	start()
	other := m.invite()
	ben.peer = other.Peer
	ben.run(fmt.Sprintf(`hooks.disconnect(); hooks.connect({ url, token: %q, peerMetadata: {} })`, other.Token))
	ben.until("a change of rooms keeps the devices", `hooks.status === "joined" && captured.every((t) => t.readyState === "live")`)
	ben.run(`hooks.disconnect()`)
	ben.until("his own disconnect keeps the devices", `hooks.status === null && captured.every((t) => t.readyState === "live")`)
	ben.run(`globalThis.WebSocket = class extends WebSocket { constructor(url) { super(url); globalThis.socket = this; } }`)
	join()
	ben.run(`socket.close()`)
	ben.until("a lost connection keeps the devices", `hooks.connection.error?.code === "unreachable" && captured.every((t) => t.readyState === "live")`)
	ben.run(fmt.Sprintf(`token = %q`, other.Token))
	join()
	m.moderate(http.MethodDelete, "/peer/"+ben.peer, "")
	released("when he is removed")
	ben.quiet()
}

// trackRef: the README's Player is blank while the video is muted.
func (p *project) trackRef(t *testing.T) {
	m, d := meet(t, newest, ""), openDashboard(t, p.url)
	ana, ben := m.caller(d, "Ana", p.url), m.caller(d, "Ben", p.url)
	ana.run(`globalThis.call = await sdk.join(url, token);` + greenCamera + `call.camera.use(green())`)
	ben.run(`await import("./out/react.js")`)
	m.hidesInEveryWay(ana, ben.visitor)
}

//fjord:soak a further test of the call page
func TestPagesDrawAnyMetadata(t *testing.T) {
	overlap(t, light)
	m, page := meet(t, newest, ""), emptyPage(t)
	board := anyBrowser(t, newest.browser, page).onPhone("dashboard", m.node.API+"/dashboard").dashboard
	board.fill(testkit.Token)
	board.part("rooms")
	ben := m.caller(board, "Ben", page)
	ben.run(`globalThis.call = await sdk.join(url, token, { metadata: { name: { toString: "x" } } });` + greenCamera + `call.camera.use(green())`)
	var invited struct{ Data struct{ URL string } }
	post(t, m.node, "/room/"+m.room+"/invitation", "", &invited)
	ana := board.visit("Ana", invited.Data.URL, 800, 600)
	ana.join("synthetic")
	ana.says("#stage", "Guest")
	for i, value := range []string{`{ toString: "x" }`, `[{ toString: 1 }]`, `7`, `true`, `null`, `" "`} {
		name := fmt.Sprint("Name", i)
		ben.run(`call.updatePeerMetadata({ name: "` + name + `" })`)
		ana.says("#stage", name)
		ben.run(`const v = ` + value + `; call.updateTrackMetadata(call.camera.trackId, { type: v, active: v }); call.updatePeerMetadata({ name: v })`)
		ana.says("#stage", "Guest")
	}
	ben.run(`call.updatePeerMetadata({ name: { toString: "x" } })`)
	ana.sees("Guest")
	ana.click("Mute")
	board.says("#rooms", "Ana", "muted")
	ana.quiet()
	board.quiet()
}
