//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// blockStorage makes storage throw, as it does when cookies are blocked.
const blockStorage = `() => {
	for (const name of ["localStorage", "sessionStorage"]) {
		Object.defineProperty(window, name, { get() { throw new DOMException("Access is denied", "SecurityError"); } });
	}
}`

// onPhone opens a link with a touch screen and without storage.
func (d *dashboard) onPhone(name, url string) *visitor {
	d.t.Helper()
	return &visitor{d.bridge.openWith(d.t, map[string]any{"url": url, "width": 390, "height": 844, "touch": true, "script": blockStorage}), name}
}

// accessible runs axe-core in both color schemes.
func (v *visitor) accessible(screen string) {
	v.t.Helper()
	for _, scheme := range []string{"dark", "light"} {
		var violations []string
		v.do("axe", map[string]any{"scheme": scheme}, &violations)
		if len(violations) > 0 {
			v.t.Errorf("%s, %s:\n%s", screen, scheme, strings.Join(violations, "\n"))
		}
	}
}

// A host and a guest on a phone hold a meeting, on a network with loss and jitter.
//
//fjord:soak a further test of the call page
func TestHostLink(t *testing.T) {
	overlap(t, heavy)
	resources := t.TempDir()
	n := meetBehindPath(t, "FJ_COMPONENTS_USED", "recording hls", "FJ_RESOURCES_BASE_PATH", resources)
	n.impairSlightly()
	room, url := callLink(t, n.node, `{"roomId":"standup","videoCodec":"h264"}`, `{"host":true}`)
	ana := &visitor{openDashboard(t, url), "Ana"}
	ana.says("#lobby-room", "standup", "You are a host")
	ana.until("the level meter moves", `document.querySelector("#level").ariaValueNow > 20`)
	ana.accessible("lobby")
	ana.do("reload", map[string]any{}, nil)
	ana.says("#lobby-room", "You are a host")
	ana.join("camera")
	var guestLink string
	ana.do("evaluate", map[string]any{"code": `location.href`}, &guestLink)

	const name = "<b>Ben</b> & Co"
	ben := ana.onPhone(name, guestLink)
	ben.click("Mute")
	ben.join("camera")
	ana.sees(name)
	ana.until("he has joined muted", tile(name)+`?.querySelector(".muted").hidden === false`)
	ben.click("Unmute")
	ana.hears(name)
	ben.click("Participants")
	ben.until("a guest has no host's buttons", `document.querySelector("#record").hidden && !document.querySelector("#participant-list button:not([hidden])")`)

	ben.click("Raise hand")
	ana.says("#status", name+" has raised a hand")
	ben.click("Chat")
	const message = "<img src=x onerror=alert(1)> 👋"
	ben.do("fill", map[string]any{"selector": "#message", "text": message}, nil)
	ben.click("Send")
	ana.until("the message is unread", `document.querySelector("#show-chat").dataset.count === "1"`)
	ana.click("Chat")
	ana.says("#messages", name, message)
	ben.accessible("chat on a phone")
	ben.shoot("call-chat-phone", 390, 844, "light")

	ben.shoot("call-chat-landscape", 568, 320, "light")
	ben.until("the chat is readable in landscape", `document.querySelector("#messages").clientHeight > 100`)
	ben.do("shoot", map[string]any{"width": 390, "height": 844}, nil)

	ana.click("Record")
	ben.says("#recorded", "being recorded")
	ana.click("Participants")
	ana.until("the raised hand is first", `document.querySelector("#participant-list li").innerText.includes("Ben")`)
	ana.accessible("participants")
	ana.shoot("call-host", 1280, 800, "light")
	ana.click("Mute " + name)
	ben.says("#status", "The host has muted you")
	ben.click("Unmute")
	ben.says("#status", "Raise your hand")
	testkit.Within(t, dashLimit, "Ben is not heard", func() bool { return ana.level(name, levelPeriod) < 0.001 })
	ana.click("Let " + name + " unmute")
	ben.says("#status", "You can unmute now")
	ben.says("#microphone", "Unmute") // only the guest turns it on
	ben.click("Unmute")
	ana.hears(name)

	ben.click("Share screen")
	ana.sees(name + "’s screen")
	ana.click("Hide screen of " + name)
	ben.says("#status", "The host has hidden your screen")
	ana.click("Let " + name + " share a screen")
	ben.says("#screen", "Share screen") // it does not resume by itself

	recorded := func() (files int) {
		names, _ := filepath.Glob(filepath.Join(resources, "raw_recordings", room, "*", "*.mp4"))
		for _, file := range names {
			out, _ := exec.Command("ffmpeg", "-v", "error", "-i", file, "-an", "-frames:v", "5", "-f", "framecrc", "-").Output()
			if strings.Count(string(out), "\n0,") == 5 {
				files++
			}
		}
		return files
	}
	testkit.Within(t, dashLimit, "ffmpeg decodes both participants", paced(func() bool { return recorded() >= 2 }))
	ana.click("Stop recording")
	ben.until("the notice is gone", `document.querySelector("#recorded").innerText === ""`)
	post(t, n.node, "/room/"+room+"/component", `{"type":"hls","options":{"subscribeMode":"manual"}}`, new(any))
	ben.says("#recorded", "being streamed")

	ana.click("Remove " + name)
	ana.accessible("confirmation")
	ana.click("Remove")
	ben.says("#trouble", "You were removed from this call")
	ana.quiet()
	ben.quiet()
}

// crowd adds peers that receive nothing, from one page.
func (c *caller) crowd(m *meeting, names ...string) {
	c.t.Helper()
	for _, name := range names {
		var added struct{ Data struct{ Token string } }
		post(c.t, m.node, "/room/"+m.room+"/peer", `{"type":"webrtc","permissions":{"subscribe":false}}`, &added)
		c.run(fmt.Sprintf(`(globalThis.peers ??= []).push(await sdk.join(url, %q, { metadata: { name: %q } }))`, added.Data.Token, name))
	}
}

// portrait draws a head and shoulders, for screenshots.
const portrait = `globalThis.portrait = (hue, width, height) => {
	const canvas = Object.assign(document.createElement("canvas"), { width, height }), pen = canvas.getContext("2d"), size = Math.min(width, height);
	let n = 0;
	setInterval(() => {
		pen.fillStyle = "hsl(" + hue + " 30% 60%)"; pen.fillRect(0, 0, width, height);
		pen.fillStyle = "hsl(" + hue + " 35% 30%)";
		for (const [y, radius] of [[height - 0.58 * size + Math.sin(n++ / 9), 0.2 * size], [height + 0.05 * size, 0.4 * size]]) {
			pen.beginPath(); pen.arc(width / 2, y, radius, 0, 7); pen.fill();
		}
	}, 200);
	return canvas.captureStream();
};`

// Every layout fits the window of a desktop and of a phone, with 1, 2, 6 and 12 participants and a screen.
//
//fjord:soak a further test of the call page
func TestCallLayouts(t *testing.T) {
	overlap(t, heavy)
	m, page := meet(t, newest, `{"roomId":"design-review"}`), emptyPage(t)
	var invited struct{ Data struct{ URL string } }
	post(t, m.node, "/room/"+m.room+"/invitation", `{"chat":true}`, &invited)
	others := m.caller(anyBrowser(t, newest.browser, page), "others", page)
	others.run(portrait + fmt.Sprintf(`globalThis.size = %d`, map[bool]int{true: 360, false: 90}[os.Getenv("FJORD_SHOTS") != ""]))
	ana := others.visit("Ana", invited.Data.URL, 1280, 800)
	ana.do("fill", map[string]any{"selector": "#name", "text": "Ana"}, nil)
	ana.shoot("call-lobby-desktop", 1280, 800, "dark")
	ana.click("Join to listen")
	look := func(name, layout string, tiles int) {
		t.Helper()
		for _, device := range []string{"phone", "desktop"} {
			size := map[string][2]int{"desktop": {1280, 800}, "phone": {390, 844}}[device]
			ana.do("shoot", map[string]any{"width": size[0], "height": size[1]}, nil)
			ana.until(name+" fits a "+device, fmt.Sprintf(`(() => {
				const stage = document.querySelector("#stage"), tiles = [...stage.querySelectorAll("li")];
				const inside = (e) => { const r = e.getBoundingClientRect(); return r.width > 24 && r.left >= 0 && r.right <= innerWidth && r.bottom <= innerHeight; };
				const fixed = [...stage.querySelectorAll(%[1]q === "focus" ? "#focus li" : "li"), ...document.querySelectorAll("#call :is(header, .controls) button:not([hidden])")];
				return stage.dataset.layout === %[1]q && tiles.length === %d && fixed.every(inside) &&
					[...stage.querySelectorAll("#focus video:not([hidden]), [data-layout=grid] video:not([hidden])")].every((video) => video.videoWidth > 0);
			})()`, layout, min(tiles, map[string]int{"desktop": 16, "phone": 6}[device])))
			ana.shoot("call-"+name+"-"+device, size[0], size[1], map[string]string{"desktop": "dark", "phone": "light"}[device])
		}
	}
	look("1", "grid", 1)
	others.crowd(m, "Ben Okafor")
	others.run(`peers[0].camera.use(portrait(200, size, size * 16 / 9))`)
	ana.sees("Ben Okafor")
	ana.until("portrait video is not cropped", `getComputedStyle(`+tile("Ben Okafor")+`.querySelector("video")).objectFit === "contain"`)
	look("2", "pair", 2)
	others.crowd(m, "Cleo", "Dimitrios Papadopoulos-Konstantinidis", "أمل", "Fumiko")
	others.run(`for (const i of [1, 2, 4]) peers[i].camera.use(portrait(70 * i, size * 16 / 9, size))`)
	ana.sees("Fumiko")
	ana.until("a camera fills its tile", `getComputedStyle(`+tile("Fumiko")+`.querySelector("video")).objectFit === "cover"`)
	look("6", "grid", 6)
	others.run(`peers[2].updatePeerMetadata({ name: "Dimitrios Papadopoulos-Konstantinidis", hand: 1 })`)
	ana.accessible("grid")

	ana.click("Speaker view")
	others.run(`await peers[4].microphone.start()`)
	ana.says("#focus", "Fumiko")
	look("speaker", "focus", 6)
	others.run(`peers[4].microphone.stop()`)
	ana.click("Pin Cleo")
	ana.says("#focus", "Cleo")
	ana.click("Show Cleo in full screen")
	ana.until("Cleo is in full screen", `document.fullscreenElement?.innerText.includes("Cleo") === true`)
	ana.click("Exit full screen")
	ana.click("Grid view")

	others.crowd(m, "Gita", "Hugo", "Ines", "Jun", "Kofi", "Lena")
	look("12", "grid", 12)
	others.run(`await peers[1].screen.start()`)
	ana.sees("Cleo’s screen")
	ana.says("#focus", "Cleo’s screen")
	ana.until("a screen is not cropped", `getComputedStyle(document.querySelector("#focus video")).objectFit === "contain"`)
	look("screen", "focus", 13)
	ana.until("the connection is rated", `/good|fair|poor/.test(document.querySelector("#connection").ariaLabel)`)
	ana.click("Participants")
	ana.do("shoot", map[string]any{"width": 390, "height": 600}, nil)
	ana.accessible("a long list")
	ana.click("Devices")
	ana.accessible("devices")
	ana.click("Done")
	m.rest(http.MethodDelete, "/room/"+m.room, http.StatusNoContent)
	ana.says("#trouble", "This call has ended")
	ana.quiet("404")
}
