//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"testing"
)

// mediaHelpers are functions for the pages of callers.
const mediaHelpers = `Object.assign(globalThis, {
	sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
	element: (tag) => document.body.appendChild(document.createElement(tag)),
	// painted is a small video whose frames draw paints.
	painted(draw, signal) {
		const canvas = Object.assign(document.createElement("canvas"), { width: 160, height: 90 }), pen = canvas.getContext("2d");
		let n = 0;
		const timer = setInterval(() => { draw(pen); pen.fillStyle = "#000"; pen.fillText(n++, 2, 10); }, 100);
		signal?.addEventListener("abort", () => clearInterval(timer));
		return canvas.captureStream();
	},
	plain: (color) => painted((pen) => { pen.fillStyle = color; pen.fillRect(0, 0, 160, 90); }),
	// colorOf names the strongest channel of a pixel near the bottom of a video.
	colorOf(video, x = 0.5) {
		if (video.readyState < 2 || !video.srcObject.getVideoTracks().length) return "none";
		const pen = new OffscreenCanvas(20, 20).getContext("2d", { willReadFrequently: true });
		pen.drawImage(video, 0, 0, 20, 20);
		const rgb = [...pen.getImageData(Math.floor(20 * x), 18, 1, 1).data].slice(0, 3), most = Math.max(...rgb);
		return most < 60 ? "black" : ["red", "green", "blue"][rgb.indexOf(most)];
	},
	// audible reports whether an element plays, unmuted, an audio track of which the browser decodes more than silence.
	async audible(element) {
		const [track] = element.srcObject?.getAudioTracks() ?? [];
		if (!track) return false;
		const energy = async () => [...(await call.getStatistics(track)).values()].find((r) => r.type === "inbound-rtp")?.totalAudioEnergy ?? 0;
		const before = [await energy(), element.currentTime];
		await sleep(600);
		// Until the first video frame, Firefox outputs the audio but does not advance currentTime.
		const awaitsFrame = /Firefox/.test(navigator.userAgent) && element.readyState === element.HAVE_METADATA && element.srcObject?.getVideoTracks().length > 0;
		return await energy() > before[0] && (element.currentTime > before[1] || awaitsFrame) && !element.paused && !element.muted;
	},
});`

// lossyCallers are two pages of an open browser in a new room, on a network with loss and jitter.
// Each has a Call that has not joined.
func lossyCallers(t *testing.T, d *dashboard, page string) (m *meeting, ana, ben *caller) {
	n := meetBehindPath(t)
	n.impairSlightly()
	d = &dashboard{t: t, bridge: d.bridge}
	ana, ben = n.caller(d, "Ana", page), n.caller(d, "Ben", page)
	for _, c := range []*caller{ana, ben} {
		c.run(mediaHelpers + `globalThis.call = new sdk.Call(); call.camera.constraints = { video: { width: 320, height: 180, frameRate: 10 } }`)
	}
	return n.meeting, ana, ben
}

// anyBrowser starts a browser without keeping a page open.
func anyBrowser(t *testing.T, browser, page string) *dashboard {
	d := openOn(t, browser, nil, page)
	d.close()
	return d
}

// An attached element plays the latest track of each kind, whatever happens to it.
func TestAttachedElements(t *testing.T) {
	overlap(t, light)
	eachBrowser(t, bothBrowsers, func(t *testing.T, browser string) {
		page := emptyPage(t)
		_, ana, ben := lossyCallers(t, anyBrowser(t, browser, page), page)
		ana.run(`await call.join(url, token); await call.microphone.start(); call.camera.use(plain("#f00")); call.screen.use(plain("#00f"))`)
		ben.run(`await call.join(url, token)`)
		ben.until("the tracks are ready", `["camera", "microphone", "screen"].every((source) => remote(source)?.track)`)
		plays := func(what, color string) {
			t.Helper()
			ben.until(what, `(async () => await audible(video) && colorOf(video) === "`+color+`" && !call.soundBlocked)()`)
		}

		// The element is hidden, so the server pauses the video before it is attached.
		ben.run(`globalThis.video = element("video"); video.hidden = true; call.attach(remote("camera").trackId, element("video"))()`)
		ben.until("the video is paused", `arrives(remote("camera")).then((yes) => !yes)`)
		ben.run(`globalThis.detachCamera = call.attach(remote("camera").trackId, video); call.attach(remote("microphone").trackId, video)`)
		ben.until("audio does not wait for a frame", `audible(video)`)
		// Each of these events makes the client check the element, as its timer does, before the audio has started.
		ben.run(`video.srcObject = null; for (let n = 0; n < 3; n++) document.dispatchEvent(new Event("resume"))`)
		ben.until("audio that starts late does not wait for a frame either", `audible(video)`)
		ben.run(`video.hidden = false`)
		plays("one element plays both tracks", "red")

		for _, interference := range []string{
			`video.pause()`, `video.srcObject = null`, `video.srcObject = plain("#0f0")`,
			`video.srcObject.removeTrack(video.srcObject.getAudioTracks()[0])`,
			`video.remove(); await sleep(300); document.body.append(video)`,
		} {
			ben.run(interference)
			plays("it plays again after "+interference, "red")
		}
		if browser == newest.browser {
			ben.do("freeze", map[string]any{}, nil)
			plays("it plays again after the tab was frozen", "red")
		}

		// iOS pauses an element again for as long as a phone call lasts.
		ben.run(`video.onplay = () => video.pause(); video.pause()`)
		ben.until("the interruption is reported", `call.soundBlocked`)
		ben.run(`video.onplay = null`)
		plays("it plays after the interruption", "red")

		ben.run(`call.attach(remote("screen").trackId, video); detachCamera()`)
		ana.run(`call.camera.setMuted(true)`)
		ben.until("the camera is muted", `!!remote("camera").mutedBy`)
		plays("a replaced track has no effect on the element", "blue")
		ben.quiet()
	})
}

// The events and refusals of iOS are simulated in Chromium.
func TestPhoneWorkarounds(t *testing.T) {
	overlap(t, light)
	page := emptyPage(t)
	_, ana, ben := lossyCallers(t, anyBrowser(t, newest.browser, page), page)
	const iPhone = `Object.defineProperty(navigator, "userAgent", { value: "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X)" });
		globalThis.setHidden = (value) => {
			Object.defineProperty(document, "hidden", { value, configurable: true });
			document.dispatchEvent(new Event("visibilitychange"));
		};`
	// A page that captures nothing may play audio only during a tap, or while other audio plays.
	ben.run(iPhone + `const { play } = HTMLMediaElement.prototype, started = [];
		Object.defineProperty(HTMLMediaElement.prototype, "autoplay", { set() {} });
		HTMLMediaElement.prototype.play = function () {
			const allowed = this.muted || globalThis.tapping || started.some((other) => other.srcObject && !other.paused);
			if (!allowed) return Promise.reject(new DOMException("no tap", "NotAllowedError"));
			if (!this.muted) started.push(this);
			return play.call(this);
		};
		await call.join(url, token)`)
	ana.run(iPhone + `await call.join(url, token); await Promise.all([call.microphone.start(), call.camera.start()]);
		globalThis.reported = []; call.microphone.on("changed", () => reported.push(call.microphone.interrupted))`)
	ben.until("the tracks are ready", `!!remote("camera")?.track && !!remote("microphone")?.track`)
	ben.run(`globalThis.video = element("video"); globalThis.detach = ["camera", "microphone"].map((source) => call.attach(remote(source).trackId, video))`)
	ben.until("the video plays, and the audio is reported as blocked", `call.soundBlocked && video.muted && !video.paused && colorOf(video) === "green"`)
	ben.run(`globalThis.tapping = true; const started = call.startAudio(); tapping = false; await started`)
	ben.until("startAudio plays it", `!call.soundBlocked && audible(video)`)
	ben.run(`for (const undo of detach) undo(); globalThis.audio = element("audio"); call.attach(remote("microphone").trackId, audio)`)
	ben.until("a later element needs no tap", `audible(audio)`)

	ana.run(`call.microphone.track.dispatchEvent(new Event("mute"))`)
	ana.until("the publisher is notified of the system's mute", `reported.includes(true) && !call.microphone.muted`)
	ben.until("so is the subscriber", `remote("microphone").mutedBy === "peer"`)
	ana.run(`call.microphone.track.dispatchEvent(new Event("unmute"))`)
	ben.until("the audio resumes", `!remote("microphone").mutedBy && audible(audio)`)

	// In the background, iOS mutes the microphone for good and ends the camera.
	ana.run(`setHidden(true); globalThis.old = [call.microphone.track, call.camera.track];
		old[0].dispatchEvent(new Event("mute")); old[1].stop(); old[1].dispatchEvent(new Event("ended"))`)
	ben.until("both are muted", `!!remote("microphone").mutedBy && !!remote("camera").mutedBy`)
	ana.run(`setHidden(false)`)
	ben.run(`call.attach(remote("camera").trackId, video)`)
	ben.until("both are opened again", `!remote("microphone").mutedBy && colorOf(video) === "green" && audible(audio)`)
	ana.until("the old tracks are closed", `old.every((track) => track.readyState === "ended")`)
	ana.quiet()
	ben.quiet()
}

// Safari lists H264 first, and Firefox has no H264 until it has downloaded it.
func TestCodecsThatASubscriberLacks(t *testing.T) {
	overlap(t, light)
	m, page := meet(t, newest, ""), emptyPage(t)
	chromium, fox := anyBrowser(t, newest.browser, page), anyBrowser(t, firefox.browser, page)
	enter := func() (ben *caller) {
		ana, ben := m.caller(chromium, "Ana", page), m.caller(fox, "Ben", page)
		ana.run(mediaHelpers + `const { addTransceiver } = RTCPeerConnection.prototype;
			RTCPeerConnection.prototype.addTransceiver = function (...args) {
				const transceiver = addTransceiver.apply(this, args), { codecs } = RTCRtpSender.getCapabilities("video");
				transceiver.setCodecPreferences(codecs.toSorted((a, b) => /h264/i.test(b.mimeType) - /h264/i.test(a.mimeType)));
				return transceiver;
			};
			globalThis.call = await sdk.join(url, token); call.camera.use(plain("#f00"))`)
		ben.run(mediaHelpers + `globalThis.call = new sdk.Call(); call.on("trackError", ({ error }) => { globalThis.reported = error; });
			call.show(document.body); await call.join(url, token)`)
		return ben
	}
	enter().until("the video is decoded", `colorOf(document.querySelector("video") ?? { readyState: 0 }) === "red"`)
	m.rest(http.MethodDelete, "/room/"+m.room, http.StatusNoContent)
	m.room = m.node.MustPostRoom(t, `{"videoCodec":"h264"}`).ID
	enter().until("the track has an error", fmt.Sprintf(`globalThis.reported?.code === "codec-missing" && reported.message.includes(%q) && call.getParticipants()[0].camera.error === reported`, "H264"))
	m.node.WaitLog(t, joinLimit, "the subscriber does not support its codec")
}
