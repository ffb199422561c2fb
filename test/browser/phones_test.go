//go:build e2e

package browser

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// window is a size at which the call page is checked.
type window struct {
	name          string
	width, height int
}

var (
	upright   = window{"phone", 360, 640}
	landscape = window{"landscape", 640, 360}
	laptop    = window{"laptop", 1280, 720}
	keyboard  = window{"keyboard", 360, 340}
)

// layoutFaults lists the videos that are cropped too much, and the texts and controls that are outside
// the window or covered. Lists of tiles may scroll, and so may the lobby's lists of devices.
const layoutFaults = `(() => {
	const faults = [], root = document.querySelector("dialog[open]") ?? document.querySelector("main:not([hidden])");
	const shown = (selector) => [...root.querySelectorAll(selector)].filter((e) => e.checkVisibility());
	scrollTo(0, 0);
	for (const video of shown("video")) {
		const ratio = (video.videoWidth * video.clientHeight) / (video.videoHeight * video.clientWidth), name = video.parentElement.innerText.trim().split("\n").at(-1);
		const visible = getComputedStyle(video).objectFit === "contain" ? 1 : Math.min(ratio, 1 / ratio);
		const [box, tile, list] = [video, video.parentElement, video.closest("ul") ?? root].map((e) => e.getBoundingClientRect());
		if (box.width > tile.width + 1 || box.height > tile.height + 1) faults.push(name + " exceeds its tile");
		if (!ratio && window.RTCPeerConnection && box.left < list.right && box.top < list.bottom) faults.push(name + " has no frame");
		if (visible < (name.includes("screen") ? 1 : 0.7)) faults.push(name + " shows " + visible);
	}
	for (const e of shown("h1, p, button, input, dialog select, #focus li, [data-layout=grid] li")) {
		if (e.matches(".unseen, li *, p:empty, #messages *") || (e.matches("li") && shown(".panel").length)) continue;
		const { left, right, top, bottom } = e.getBoundingClientRect(), name = e.id || e.innerText;
		if (left < 0 || top < 0 || right > innerWidth || bottom > innerHeight) faults.push(name + " is outside the window");
		else if (e.matches("p") && e.scrollHeight > e.clientHeight + 2) faults.push(name + " is cut off");
		else if (e.matches("button, input") && !e.contains(document.elementFromPoint((left + right) / 2, bottom - 2))) faults.push(name + " is covered");
	}
	return faults;
})()`

// fits waits until the page has no layout fault in each of the windows.
func (v *visitor) fits(scene string, windows ...window) {
	v.t.Helper()
	for _, w := range windows {
		v.do("shoot", map[string]any{"width": w.width, "height": w.height}, nil)
		var faults []string
		for deadline := time.Now().Add(testkit.Slack * dashLimit); ; time.Sleep(100 * time.Millisecond) {
			v.do("evaluate", map[string]any{"code": layoutFaults}, &faults)
			if len(faults) == 0 || time.Now().After(deadline) {
				break
			}
		}
		v.shoot(scene+"-"+w.name, w.width, w.height, "light")
		if len(faults) > 0 {
			v.t.Fatalf("%s, %s: %s", scene, w.name, strings.Join(faults, "; "))
		}
	}
}

// phoneDevices gives a page a small upright camera, which faces as the global facing says. The global
// denied refuses the devices. Wake locks are collected in the global locks.
const phoneDevices = `() => {` + portrait + `
	const { getUserMedia } = MediaDevices.prototype;
	globalThis.denied = true;
	MediaDevices.prototype.getUserMedia = async function ({ audio, video }) {
		if (denied) throw new DOMException("Permission denied", "NotAllowedError");
		const stream = audio ? await getUserMedia.call(this, { audio }) : new MediaStream();
		if (audio) globalThis.microphoneTrack = stream.getTracks()[0];
		if (!video) return stream;
		const [track] = portrait(30, 90, 160).getTracks(), settings = { ...track.getSettings(), facingMode: globalThis.facing ?? "user" };
		stream.addTrack(Object.assign(track, { getSettings: () => settings }));
		return stream;
	};
	globalThis.locks = [];
	WakeLock.prototype.request = async () => locks[locks.push({ released: false, release() { this.released = true; } }) - 1];
}`

// The lobby and calls of two, three and nine fit a phone and a laptop, with cameras of both orientations.
func TestCallPageOnPhones(t *testing.T) {
	overlap(t, heavy)
	node, page := callNode(t, "FJ_COMPONENTS_USED", "hls", "FJ_RESOURCES_BASE_PATH", t.TempDir()), emptyPage(t)
	room, link := callLink(t, node, `{"roomId":"standup","videoCodec":"h264"}`, `{"host":true}`)
	m := &meeting{t: t, node: node, room: room}
	post(t, node, "/room/"+room+"/component", `{"type":"hls","options":{"subscribeMode":"manual"}}`, new(any))
	others := m.caller(anyBrowser(t, "chromium", page), "others", page)
	others.run(portrait + fmt.Sprintf(`const size = %d;
		globalThis.film = (i, upright = i %% 2 === 0) => {
			peers[i].camera.simulcast = false;
			peers[i].camera.use(portrait(200 + 45 * i, ...(upright ? [size, size * 16 / 9] : [size * 16 / 9, size])));
		}`, map[bool]int{true: 180, false: 54}[os.Getenv("FJORD_SHOTS") != ""]))
	ana := &visitor{others.bridge.openWith(t, map[string]any{"url": link, "width": upright.width, "height": upright.height, "touch": true, "script": phoneDevices}), "Ana"}
	all := []window{laptop, landscape, upright}

	ana.says("#device-trouble", "does not let this page use the microphone or camera")
	ana.says("#lobby-notice", "being streamed")
	ana.fits("lobby-denied", all...)
	ana.do("evaluate", map[string]any{"code": `denied = false`}, nil)
	ana.click("Start video")
	ana.click("Unmute")
	ana.fits("lobby", all...)
	ana.join("camera")

	others.crowd(m, "Ben")
	others.run(`film(0)`)
	ana.sees("Ben")
	ana.fits("two", all...)
	checkLongNames(ana)
	others.run(`film(0, false)`)
	ana.until("Ben has turned his phone", `((video) => video.videoWidth > video.videoHeight)(`+tile("Ben")+`.querySelector("video"))`)
	ana.fits("two-rotated", all...)
	others.crowd(m, "Cleo")
	others.run(`film(0); film(1)`)
	ana.sees("Cleo")
	ana.fits("three", all...)
	usePhoneDevices(ana)

	others.crowd(m, "Dan", "Eve", "Fumiko", "Gita", "Hugo", "Ines")
	others.run(`for (let i = 2; i < 8; i++) film(i)`)
	ana.until("all have a camera", `document.querySelectorAll("#stage video:not([hidden])").length === 6`)
	ana.fits("nine", all...)
	ana.click("Chat")
	ana.fits("chat", keyboard, landscape, upright)
	ana.click("Chat")
	ana.click("Devices")
	ana.fits("devices", landscape, upright)
	ana.click("Done")
	others.run(`peers[1].screen.use(portrait(0, 160, 100))`)
	ana.says("#focus", "Cleo’s screen")
	ana.fits("screen", all...)

	ana.until("the screen stays on", `locks.length === 1 && !locks[0].released`)
	ana.click("Leave")
	ana.until("the screen may lock", `locks.every((lock) => lock.released)`)
	ana.fits("left", landscape, upright)
	ana.quiet()
}

// checkLongNames lengthens the room's title and the name in the main tile, for one measurement in a call of two.
func checkLongNames(v *visitor) {
	v.t.Helper()
	for _, w := range []window{landscape, upright} {
		v.do("shoot", map[string]any{"width": w.width, "height": w.height}, nil)
		v.until("long names leave the notice on one line, and end before the self-view: "+w.name, `(() => {
			const box = (selector) => document.querySelector(selector).getBoundingClientRect();
			const added = ["#room", "#focus .name"].map((selector) => document.querySelector(selector).appendChild(new Text("-long".repeat(30))));
			const fits = box("#recorded").height < 32 && box("#room").width > 50 && box("#focus .caption").right < box("#people").left;
			for (const text of added) text.remove();
			return fits;
		})()`)
	}
}

// usePhoneDevices changes to the back camera, and resumes a microphone that the system never unmutes.
func usePhoneDevices(v *visitor) {
	v.t.Helper()
	mirrored := tile("You") + `.querySelector("video").classList.contains("mirrored")`
	v.until("the front camera is mirrored", mirrored)
	v.do("evaluate", map[string]any{"code": `facing = "environment"`}, nil)
	v.click("Stop video")
	v.click("Start video")
	v.until("the back camera is not mirrored", tile("You")+`.querySelector("video").videoWidth > 0 && !`+mirrored)

	for _, buttons := range [][]string{{"Mute", "Unmute"}, {"Resume microphone"}} {
		v.do("evaluate", map[string]any{"code": `microphoneTrack.dispatchEvent(new Event("mute"))`}, nil)
		v.says("#status", "Your system has paused your microphone")
		for _, button := range buttons {
			v.click(button)
		}
		v.until("the microphone is live", tile("You")+`.querySelector(".muted").hidden && document.querySelector("#status").innerText === ""`)
	}
}

// A browser that lacks something says so, and its guest can use the rest of the call.
//
//fjord:soak a further test of the call page
func TestCallPageInLimitedBrowsers(t *testing.T) {
	overlap(t, light)
	_, link := callLink(t, callNode(t), "", `{"chat":true}`)
	browser := anyBrowser(t, "chromium", emptyPage(t)).bridge
	open := func(name, script string) *visitor {
		return &visitor{browser.openWith(t, map[string]any{"url": link, "width": upright.width, "height": upright.height, "script": "() => {" + script + "}"}), name}
	}
	ana := open("Ana", `for (const name of Object.getOwnPropertyNames(window)) if (/^(webkit)?RTC|^AudioContext$|^MediaStream/.test(name)) delete window[name];
		delete Navigator.prototype.mediaDevices;`)
	const noMedia = "This browser cannot send or receive audio and video"
	ana.says("#device-trouble", noMedia)
	ana.fits("no-webrtc-lobby", landscape, upright)
	ana.click("Join")
	ana.says("#status", noMedia)

	cleo := open("Cleo", `const { supports } = CSS; CSS.supports = (text) => !text.includes(":has(") && supports(text);`)
	cleo.says("#outdated", "This browser is too old")
	cleo.close()

	ben := open("Ben", `delete AbortSignal.timeout;
		Clipboard.prototype.write = Clipboard.prototype.writeText = () => Promise.reject(new DOMException("denied", "NotAllowedError"));`)
	ben.says("#outdated", "This browser is too old")
	ben.join("synthetic")
	ben.click("Copy link")
	ben.says("#status", "The link is copied")
	ben.do("evaluate", map[string]any{"code": `void (document.execCommand = () => false)`}, nil)
	ben.click("Copy link")
	ben.says("#status", "copy this yourself", link)
	ben.fits("no-clipboard", landscape, upright)

	ana.until("Ben has a tile", "!!"+tile("Ben"))
	ana.fits("no-webrtc", landscape, upright)
	ana.click("Chat")
	ana.do("fill", map[string]any{"selector": "#message", "text": "I cannot hear you"}, nil)
	ana.click("Send")
	ben.says("#status", "I cannot hear you")
	ana.quiet()
	ben.quiet()
}
