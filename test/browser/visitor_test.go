//go:build e2e

package browser

import (
	"fmt"
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// visitor is a page that has opened a link to a call.
type visitor struct {
	*dashboard
	name string
}

// visit opens a link in a browser of its own kind of memory: another person's.
func (d *dashboard) visit(name, url string, width, height int) *visitor {
	d.t.Helper()
	return &visitor{d.bridge.openURL(d.t, url, width, height), name}
}

// join enters the call, and sees its own tile there.
func (v *visitor) join(source string) {
	v.t.Helper()
	v.enter(source)
	v.until("the call is shown", "!!"+tile("You"))
}

// enter presses Join in the lobby: with "camera" and microphone, with the "synthetic" test pattern
// and tone, or with whatever starts by itself.
func (v *visitor) enter(source string) {
	v.t.Helper()
	v.until("the lobby is shown", `!document.querySelector("#lobby").hidden`)
	v.do("fill", map[string]any{"selector": "#name", "text": v.name}, nil)
	if source == "synthetic" {
		v.until("the test sources are chosen", `[...document.querySelectorAll("#choose-camera, #choose-microphone")].every((select) => {
			select.value = "test";
			return select.value && select.dispatchEvent(new Event("change"));
		})`)
	}
	if source != "" {
		v.until("the preview shows something", `document.querySelector("#preview").videoWidth > 0`)
	}
	v.do("evaluate", map[string]any{"code": `(() => {
		if (globalThis.connections) return;
		globalThis.connections = [];
		globalThis.RTCPeerConnection = class extends RTCPeerConnection {
			constructor(options) { super(options); connections.push(this); }
		};
	})()`}, nil)
	v.click("Join")
}

// until waits for a condition in the page.
func (v *visitor) until(what, code string) {
	v.t.Helper()
	testkit.Within(v.t, dashLimit, v.name+": "+what, paced(func() bool {
		var ok bool
		v.do("evaluate", map[string]any{"code": code}, &ok)
		return ok
	}))
}

// tile is the page's code for the tile that shows a name.
func tile(name string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("#stage li")].find((li) => li.innerText.includes(%q))`, name)
}

// framesOf is the page's code to count the pictures that a video element has shown.
// Firefox leaves those of a call out of the standard's count.
const framesOf = `((video) => video.mozPaintedFrames ?? video.getVideoPlaybackQuality().totalVideoFrames)`

// sees waits until a tile's picture moves.
func (v *visitor) sees(name string) {
	v.t.Helper()
	v.until("the picture of "+name+" moves", `(() => {
		const video = `+tile(name)+`?.querySelector("video");
		if (!video || video.hidden) return false;
		const frames = `+framesOf+`(video);
		const moved = video.since !== undefined && frames >= video.since + 5;
		video.since = Math.min(video.since ?? frames, frames);
		return moved;
	})()`)
}

// levelPeriod includes a beep of the test tone and of the fake microphone.
const levelPeriod = 2 * time.Second

// level measures how loud the sound of a tile is for a while: the root of its mean
// square, by what the browser says of the track. An AudioContext would be silent in
// a Firefox without a sound device.
func (v *visitor) level(name string, d time.Duration) (level float64) {
	v.t.Helper()
	v.do("evaluate", map[string]any{"code": fmt.Sprintf(`(async () => {
		const heard = async () => {
			const audio = document.querySelector("#audio [data-peer='" + %s?.dataset.peer + "']");
			const track = audio?.paused === false && audio.srcObject?.getTracks()[0]?.id;
			for (const connection of connections) {
				for (const report of (await connection.getStats()).values()) {
					if (report.type === "inbound-rtp" && report.trackIdentifier === track) return report.totalAudioEnergy ?? 0;
				}
			}
			return 0;
		};
		const before = await heard();
		await new Promise((done) => setTimeout(done, %d));
		return Math.sqrt(Math.max(0, await heard() - before) / %f);
	})()`, tile(name), d.Milliseconds(), d.Seconds())}, &level)
	return level
}

func (v *visitor) hears(name string) {
	v.t.Helper()
	testkit.Within(v.t, dashLimit, v.name+" hears "+name, func() bool { return v.level(name, time.Second) > 0.01 })
}

// tabTo presses the Tab key until the control of that name has the focus. Firefox leaves the page at its end.
func (v *visitor) tabTo(name string) {
	v.t.Helper()
	const nameOf = `((e) => e.ariaLabel ?? (e.labels?.[0] ?? e).textContent.trim())`
	v.until("there is "+name, fmt.Sprintf(`[...document.querySelectorAll("button, input")].some((e) => e.checkVisibility() && %s(e) === %q)`, nameOf, name))
	v.script(`((start) => (start.tabIndex = -1, start.focus()))(document.querySelector("dialog[open] > *") ?? document.querySelector("main:not([hidden]) h1"))`)

	for range 60 {
		v.do("press", map[string]any{"key": "Tab"}, nil)
		if v.script(nameOf+"(document.activeElement)") == name {
			return
		}
	}
	v.t.Fatalf("%s: the Tab key does not reach %q", v.name, name)
}

// pressKey is click for a user without a pointer.
func (v *visitor) pressKey(button string) {
	v.t.Helper()
	v.tabTo(button)
	v.until(button+" is not busy", `!document.activeElement.ariaDisabled || !!document.activeElement.title`)
	v.do("press", map[string]any{"key": "Enter"}, nil)
}

// looks checks a state's width on a phone and a desktop. With $FJORD_SHOTS, it takes both in light and dark.
func (v *visitor) looks(state string) {
	v.t.Helper()
	schemes := []string{"light"}
	if os.Getenv("FJORD_SHOTS") != "" {
		schemes = append(schemes, "dark")
	}

	for _, scheme := range schemes {
		v.shoot("state-"+state+"-phone-"+scheme, 390, 664, scheme)
		v.shoot("state-"+state+"-desktop-"+scheme, 1100, 664, scheme)
	}
}

// provideScreen gives Firefox a canvas to share, because it has no screen without a display.
func (v *visitor) provideScreen(browser string) {
	v.t.Helper()
	if browser != firefox.browser {
		return
	}

	v.do("evaluate", map[string]any{"code": `navigator.mediaDevices.getDisplayMedia = async () => {
		const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 360 });
		const pen = canvas.getContext("2d");
		setInterval(() => pen.fillText(performance.now(), Math.random() * 640, Math.random() * 360), 100);
		return canvas.captureStream();
	}`}, nil)
}
